#include "cli/state_dump.hpp"

#include <algorithm>
#include <boost/json/serialize.hpp>
#include <fmt/core.h>
#include <unordered_map>

#include "base/limits.hpp"
#include "base/nearest.hpp"
#include "base/text/encoding.hpp"
#include "cli/json.hpp"
#include "cli/views/text.hpp"
#include "control/consul/flags.hpp"
#include "daemon/dump_format.hpp"

namespace grapevine::cli {
namespace {

/// Empty if it has no content.
std::string_view type_of_dumped(const json::value& entry) {
    if (value_at(entry, "count").is_number()) return "counter";
    if (value_at(entry, "elements").is_array()) return "set";
    const bool has_value =
        value_at(entry, "value").is_string() || value_at(entry, "value_base64").is_string();
    return has_value ? "value" : "";
}

class DumpReader {
public:
    explicit DumpReader(WallTime now) : now_(now) {}

    Attempt<Dump> read(std::istream& in) {
        std::string room(daemon::kDumpLineBytesMax + 1, '\0');
        for (; in.getline(room.data(), std::ssize(room)); ++line_) {
            const std::string_view bytes(
                room.data(), static_cast<std::size_t>(in.gcount()) - (in.eof() ? 0 : 1));
            const auto line = decode_text(bytes, "of the dump");
            if (!line) return refuse(line.error().message, line.error().cure);
            if (line->find_first_not_of(" \t\r") == std::string_view::npos) continue;
            GV_TRY_VOID(take(json_or_null(*line)));
        }
        if (in.bad()) return refuse("cannot be read", "check the file and its disk");
        if (!in.eof())
            return refuse(fmt::format("is longer than {} bytes", daemon::kDumpLineBytesMax));
        add_flags();
        return std::move(dump_);
    }

private:
    struct Key {
        std::string_view type;
        Stamp version{};
        std::size_t part = 0;
    };

    /// The flags of Consul have lines of their own, before or after that of their value.
    void add_flags() {
        for (const auto& [key, known] : keys_) {
            const auto line = flags_.find(control::flags_key_of(key));
            if (line == flags_.end()) continue;
            const std::uint64_t flags = control::flags_in(line->second, known.version);
            if (flags == 0) continue;
            std::string& text = dump_.parts[known.part].flags;
            text += fmt::format(R"({}{}:"{}")", text.empty() ? "" : ",",
                                json::serialize(json::string(key)), flags);
        }
    }

    std::unexpected<Failure> refuse(
        std::string_view what,
        std::string cure =
            "each line is a JSON object with key and value, as dump prints them") const {
        return fail(ExitCode::usage, fmt::format("line {} {}; nothing was written", line_, what),
                    std::move(cure));
    }

    Attempt<void> take(const json::value& entry) {
        const std::string key = text_at(entry, "key");
        const std::string_view type = type_of_dumped(entry);
        if (const json::value& value = value_at(entry, "value");
            !value.is_null() && !value.is_string()) {
            return refuse("has a value that is no text",
                          R"(put it in quotes, as in "value": "true")");
        }
        if (value_at(entry, "key") == "") return refuse("has an empty key", "give it a key");
        if (key.empty() || type.empty()) return refuse("is not an entry");
        GV_TRY_VOID(check_fields(entry.get_object()));
        GV_TRY_VOID(check_size(entry, key));
        const std::int64_t end = number_at(entry, "expires_at_ms");
        if (key.starts_with(daemon::kAggregateKeys)) {
            dump_.aggregates[key.substr(daemon::kAggregateKeys.size())] = text_at(entry, "value");
        } else if (key.starts_with(daemon::kServiceKeys)) {
            ++dump_.services;
        } else if (key.starts_with(control::kFlagsPrefix) ||
                   key.starts_with(control::kHashedFlagsPrefix)) {
            flags_[key] = text_at(entry, "value");
        } else if (key.starts_with(control::kReceiptPrefix)) {
            return {};
        } else if (type == "value" && end > 0 && end <= now_.unix_ms) {
            ++dump_.ended;
        } else {
            const auto [known, is_new] = keys_.emplace(key, Key{type});
            if (known->second.type != type) {
                return refuse(fmt::format("has a {} under the key of an earlier {}", type,
                                          known->second.type),
                              "remove one of the two lines");
            }
            if (is_new)
                ++(type == "value" ? dump_.values : type == "set" ? dump_.sets : dump_.counters);
            append(entry, key);
            const auto version = parse_number<std::uint64_t>(text_at(entry, "version"), 16);
            known->second = {type, Stamp(version.value_or(0)), dump_.parts.size() - 1};
        }
        return {};
    }

    Attempt<void> check_fields(const json::object& entry) const {
        constexpr std::string_view kFields[] = {
            "key",    "type",          "version", "value",    "value_base64",
            "writer", "expires_at_ms", "count",   "elements", "element_count"};
        for (const auto& field : entry) {
            const std::string_view name = field.key();
            if (std::ranges::count(kFields, name) > 0) continue;
            return refuse(fmt::format("has the unknown field '{}'", shortened(safe_text(name))),
                          name == "flags" ? "an export of Consul has base64 in its values; import "
                                            "it through Consul's API, with: consul kv import"
                                          : nearest_cure(name, kFields));
        }
        return {};
    }

    Attempt<void> check_size(const json::value& entry, const std::string& key) {
        const json::array& elements = items_at(entry, "elements");
        if (number_at(entry, "element_count") > std::ssize(elements)) {
            return refuse(
                "has only a part of its set",
                "dump it again with this version, or remove element_count to load that part");
        }
        cells_ += std::max<std::size_t>(elements.size(), 1);
        bytes_ += key.size() + bytes_at(entry, "value").size();
        for (const json::value& element : elements) bytes_ += text_of(element).size();
        if (cells_ <= kStateUserCellsMax && bytes_ <= kStateBytesMax) return {};
        return refuse(fmt::format("exceeds the limit of the key-value store, {} cells and {} bytes",
                                  kStateUserCellsMax, kStateBytesMax),
                      "divide the entries among several overlays");
    }

    void append(const json::value& entry, const std::string& key) {
        json::object sent;
        sent["key"] = key;
        for (const char* field : {"value", "value_base64", "expires_at_ms", "count", "elements"}) {
            if (!value_at(entry, field).is_null()) sent[field] = value_at(entry, field);
        }
        if (dump_.parts.empty() || line_ - dump_.parts.back().first_line >= kStateSpreadCellsMax ||
            dump_.parts.back().entries.size() > kStateSpreadBytesMax) {
            dump_.parts.push_back({line_, line_, {}});
        }
        Dump::Part& part = dump_.parts.back();
        part.last_line = line_;
        if (!part.entries.empty()) part.entries += ',';
        part.entries += json::serialize(sent);
    }

    WallTime now_;
    Dump dump_;
    std::map<std::string, Key> keys_;
    std::unordered_map<std::string, std::string> flags_;
    std::uint64_t line_ = 1;
    std::size_t cells_ = 0;
    std::size_t bytes_ = 0;
};

}  // namespace

Attempt<Dump> read_dump(std::istream& in, WallTime now) {
    return DumpReader(now).read(in);
}

std::string summary_of(const Dump& dump) {
    std::string text;
    const auto add = [&](std::uint64_t count, std::string_view noun, std::string_view verb) {
        if (count == 0 && !text.empty()) return;
        text += fmt::format("{}{} {}{} {}", text.empty() ? "" : ", ", count, noun,
                            count == 1 ? "" : "s", verb);
    };
    add(dump.values, "value", "written");
    add(dump.counters, "counter", "set (not added to)");
    add(dump.sets, "set", "added to");
    add(dump.aggregates.size(), "aggregate", "defined");
    add(dump.ended, "expired value", "left out");
    add(dump.services, "key", "of services left out");
    return text;
}

}  // namespace grapevine::cli
