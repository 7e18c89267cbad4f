#include "daemon/services/saved_services.hpp"

#include <boost/json.hpp>

#include "api/json/decode.hpp"
#include "api/json/encode.hpp"

namespace grapevine::daemon {
namespace {

namespace json = boost::json;

std::string text_at(const json::object& object, std::string_view key) {
    const json::value* const value = object.if_contains(key);
    return value != nullptr && value->is_string() ? std::string(value->get_string()) : "";
}

std::optional<std::int64_t> number_at(const json::object& object, std::string_view key) {
    const json::value* const value = object.if_contains(key);
    if (value == nullptr || !value->is_int64()) return std::nullopt;
    return value->get_int64();
}

}  // namespace

namespace {

std::string maintenance_bucket_of(const std::string& overlay) {
    return "maintenance/" + overlay;
}
constexpr std::string_view kHost = "host";

}  // namespace

storage::Write save_maintenance(const std::string& overlay,
                                const std::optional<std::string>& reason) {
    storage::Write write{maintenance_bucket_of(overlay), std::string(kHost), std::nullopt};
    if (reason) {
        const ByteView bytes = as_bytes(*reason);
        write.value.emplace(bytes.begin(), bytes.end());
    }
    return write;
}

std::optional<std::string> load_maintenance(StoreGate& store, const std::string& overlay) {
    const auto entries = store.list(maintenance_bucket_of(overlay));
    if (!entries || entries->empty()) return std::nullopt;
    return std::string(as_text(entries->front().value));
}

Outcome<void> erase_services(StoreGate& store, const std::string& overlay) {
    GV_TRY_VOID(store.erase(maintenance_bucket_of(overlay)));
    return store.erase(services_bucket_of(overlay));
}

std::string services_bucket_of(const std::string& overlay) {
    return "services/" + overlay;
}

storage::Write save_service(const std::string& overlay, const std::string& id,
                            const std::optional<SavedService>& service) {
    storage::Write write{services_bucket_of(overlay), id, std::nullopt};
    if (!service) return write;
    json::object object{
        {"spec", json::parse(api::encode(service->spec))},
        {"number", std::int64_t{service->number}},
        {"status", to_string(service->status)},
        {"boot", service->boot},
    };
    if (service->maintenance) object["maintenance"] = *service->maintenance;
    if (service->process) {
        object["pid"] = service->process->pid;
        object["started"] = static_cast<std::int64_t>(service->process->started);
    }
    const std::string text = json::serialize(object);
    const ByteView bytes = as_bytes(text);
    write.value.emplace(bytes.begin(), bytes.end());
    return write;
}

std::optional<SavedService> parse_saved_service(const storage::Entry& entry) {
    std::error_code error;
    const json::value document = json::parse(as_text(entry.value), error);
    if (error || !document.is_object()) return std::nullopt;
    const json::object& object = document.as_object();
    const json::value* const spec = object.if_contains("spec");
    const auto number = number_at(object, "number");
    const auto status = service::parse_status(text_at(object, "status"));
    if (spec == nullptr || !number || !status) return std::nullopt;
    auto decoded = api::decode<control::ServiceSpec>(json::serialize(*spec));
    if (!decoded) return std::nullopt;
    auto complete = control::completed(*std::move(decoded));
    if (!complete) return std::nullopt;
    SavedService saved{*std::move(complete), static_cast<std::uint32_t>(*number), *status,
                       text_at(object, "boot")};
    if (object.contains("maintenance")) saved.maintenance = text_at(object, "maintenance");
    if (const auto pid = number_at(object, "pid")) {
        saved.process = runtime::ProcessIdentity{
            *pid, static_cast<std::uint64_t>(number_at(object, "started").value_or(0)), saved.boot};
    }
    return saved;
}

}  // namespace grapevine::daemon
