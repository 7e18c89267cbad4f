#include "daemon/dns_switch.hpp"

#include <algorithm>
#include <fmt/core.h>
#include <tuple>

namespace grapevine::daemon {
namespace {

constexpr const char* kListenersBucket = "listeners";
constexpr const char* kDnsRow = "dns";
/// During a migration, an agent of Consul has the first of these ports.
constexpr int kDnsPortFirst = 8600;
constexpr int kDnsPortLast = 8663;

}  // namespace

Outcome<void> DnsSwitch::start() {
    if (!config_.bind.empty())
        configured_ = GV_TRY(DnsListener::open(loop_, host_, config_, sockets_));
    for (const storage::Entry& entry : GV_TRY(store_.list(kListenersBucket))) {
        if (entry.key == kDnsRow && Endpoint::parse(as_text(entry.value)))
            stored_ = as_text(entry.value);
    }
    std::ignore = serve_stored();  // `add_conditions` reports a failure.
    keep_sockets();
    return {};
}

void DnsSwitch::on_started() {
    is_started_ = true;
    if (configured_) configured_->on_started();
    if (enabled_) enabled_->on_started();
}

Outcome<void> DnsSwitch::switch_on() {
    for (int port = kDnsPortFirst; listener() == nullptr; ++port) {
        const auto opened = listen_on(fmt::format("127.0.0.1:{}", port));
        if (!opened && port == kDnsPortLast) return opened;
    }
    const std::string address = to_string(listener()->bound());
    if (address == stored_) return {};
    auto saved = save(address);
    if (!saved) enabled_.reset();
    keep_sockets();
    return saved;
}

Outcome<void> DnsSwitch::switch_off() {
    GV_TRY_VOID(save(""));
    enabled_.reset();
    keep_sockets();
    return {};
}

void DnsSwitch::add_conditions(std::vector<control::Condition>& found) {
    const auto served = serve_stored();
    keep_sockets();
    if (served) return;
    found.emplace_back(
        control::ConditionKind::listener_waiting, control::ConditionPlace{.item = "dns"},
        "no names of services resolve here: " + served.error().message,
        "end the program that has the port, or choose another: grapevine dns enable");
}

void DnsSwitch::stop() {
    is_stopped_ = true;
    stored_.clear();
    configured_.reset();
    enabled_.reset();
}

Outcome<void> DnsSwitch::serve_stored() {
    const auto is_stored = [this](const std::string& text) {
        return Endpoint::parse(text) == Endpoint::parse(stored_);
    };
    const bool is_configured = configured_ && (is_stored(to_string(configured_->bound())) ||
                                               std::ranges::any_of(config_.bind, is_stored));
    return stored_.empty() || enabled_ || is_configured ? Outcome<void>() : listen_on(stored_);
}

Outcome<void> DnsSwitch::listen_on(const std::string& address) {
    DnsConfig config = config_;
    config.bind = {address};
    enabled_ = GV_TRY(DnsListener::open(loop_, host_, config, sockets_));
    if (is_started_) enabled_->on_started();
    return {};
}

void DnsSwitch::keep_sockets() {
    if (is_stopped_) return;
    std::vector<int> open;
    if (configured_) configured_->add_descriptors(open);
    if (enabled_) enabled_->add_descriptors(open);
    sockets_.keep_only(open);
}

Outcome<void> DnsSwitch::save(const std::string& address) {
    std::optional<Bytes> value;
    if (!address.empty()) value.emplace(address.begin(), address.end());
    GV_TRY_VOID(store_.apply(
        {{{kListenersBucket, kDnsRow, std::move(value)}}, storage::Durability::flush}));
    stored_ = address;
    return {};
}

}  // namespace grapevine::daemon
