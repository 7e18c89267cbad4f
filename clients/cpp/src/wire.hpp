/// Reads and writes the daemon's JSON.
#pragma once

#include <boost/json.hpp>
#include <grapevine/values.hpp>
#include <openssl/evp.h>

namespace grapevine::detail {
namespace json = boost::json;

inline json::value parse(std::string_view text) {
    boost::system::error_code error;
    json::value value = json::parse(text, error);
    return error ? throw Error("the daemon has sent no JSON; check its URL") : std::move(value);
}

inline json::array to_json(const Strings& texts) {
    return json::array(texts.begin(), texts.end());
}
inline json::value to_json(const StringMap& map) {
    return json::value_from(map);
}

inline std::string base64(std::string_view bytes) {
    std::string text((bytes.size() + 2) / 3 * 4, '\0');
    EVP_EncodeBlock(reinterpret_cast<unsigned char*>(text.data()),
                    reinterpret_cast<const unsigned char*>(bytes.data()), int(bytes.size()));
    return text;
}

/// A view of a value. What is absent, or has another type, reads as empty.
struct Json {
    const json::value* value;

    Json(const json::value& viewed) : value(&viewed) {}
    Json(const json::value* viewed) : value(viewed) {}
    explicit operator bool() const { return value && !value->is_null(); }
    Json operator[](std::string_view key) const {
        return value && value->is_object() ? value->get_object().if_contains(key) : nullptr;
    }
    bool flag() const { return value && value->is_bool() && value->get_bool(); }
    std::int64_t number() const { return value && value->is_int64() ? value->get_int64() : 0; }
    std::string text() const {
        return value && value->is_string() ? std::string(value->get_string().subview()) : "";
    }
    std::vector<Json> list() const {
        if (!value || !value->is_array()) return {};
        return std::vector<Json>(value->get_array().begin(), value->get_array().end());
    }
    Strings texts() const {
        Strings all;
        for (const Json each : list()) all.push_back(each.text());
        return all;
    }
    StringMap map() const {
        StringMap all;
        if (!value || !value->is_object()) return all;
        for (const auto& each : value->get_object()) all[each.key()] = Json(each.value()).text();
        return all;
    }
    /// Reads the field `key`, or `key`_base64.
    std::string bytes(const std::string& key) const {
        std::string text = (*this)[key + "_base64"].text(), bytes(text.size(), '\0');
        if (text.empty()) return (*this)[key].text();
        const int size =
            EVP_DecodeBlock(reinterpret_cast<unsigned char*>(bytes.data()),
                            reinterpret_cast<unsigned char*>(text.data()), int(text.size()));
        if (size < 0) throw Error("the daemon has sent invalid base64; check its URL");
        return bytes.erase(size - text.ends_with("=") - text.ends_with("=="));
    }
};

inline Member read_member(Json j) {
    return {j["id"].text(),         j["name"].text(),  j["status"].text(),
            j["addresses"].texts(), j["labels"].map(), j["is_self"].flag()};
}

inline Entry read_entry(Json j) {
    return {j["key"].text(),
            j["type"].text(),
            j["version"].text(),
            j.bytes("value"),
            j[j["elements"] ? "element_count" : "count"].number(),
            j["elements"].texts()};
}

inline Instance read_instance(Json j) {
    std::optional<std::chrono::microseconds> rtt;
    if (j["rtt_us"]) rtt.emplace(j["rtt_us"].number());
    return {j["id"].text(),          j["name"].text(),
            j["address"].text(),     j["status"].text(),
            j["host"].text(),        j["host_id"].text(),
            int(j["port"].number()), int(j["weight"].number()),
            j["tags"].texts(),       j["metadata"].map(),
            j["labels"].map(),       j["is_available"].flag(),
            j["is_avoided"].flag(),  rtt};
}

/// Returns nothing for what is not meant for applications.
inline std::optional<Item> read_item(const std::string& type, Json j) {
    if (type == "event") {
        const std::chrono::sys_time<Duration> time{Duration(j["published_at_ms"].number())};
        return Event{j["id"].text(),        j["topic"].text(),      j.bytes("payload"),
                     j["publisher"].text(), j["sequence"].number(), time};
    }
    if (type == "gap") return Gap{j["publisher"].text(), j["first"].number(), j["last"].number()};
    if (type == "missed" || type == "state_reload") return Missed{j["reason"].text()};
    if (type == "member") return MemberChange{j["kind"].text(), read_member(j["member"])};
    if (type == "service") return ServiceChange{j["kind"].text(), read_instance(j["instance"])};
    if (type == "state" && !j["entry"]) return KeyChange{j["key"].text(), {}};
    if (type == "state") return KeyChange{j["key"].text(), read_entry(j["entry"])};
    if (type != "record") return {};
    RecordChange record{j["member"].text(), {}};
    for (const Json each : j["changes"].list()) {
        auto& value = record.changes[each["key"].text()];
        if (each["value"] || each["value_base64"]) value = each.bytes("value");
    }
    return record;
}

}  // namespace grapevine::detail
