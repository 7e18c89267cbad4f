#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "control/service_list.hpp"

// The health check that other hosts run in the place of a daemon that is silent.
namespace grapevine::service {

/// An HTTP or gRPC check of the instance's own address, without a secret.
struct PublishedCheck {
    bool is_grpc = false;
    bool is_tls = false;
    bool is_certificate_ignored = false;
    bool is_head = false;  ///< Otherwise it is a GET.
    /// No other check can exclude the instance while its program runs.
    bool is_only = false;
    std::string address{};   ///< As its target names it. Empty: that of the instance.
    std::uint16_t port = 0;  ///< 0: that of the instance.
    std::string path{};      ///< For gRPC: empty, or "/" and the name of a service.
    std::string server_name{};
    std::uint64_t interval_ms = 0;
    std::uint64_t timeout_ms = 0;
    friend bool operator==(const PublishedCheck&, const PublishedCheck&) = default;

    /// Another program on the port of the instance would fail it.
    [[nodiscard]] bool identifies() const { return port == 0 && path.size() > 1; }
};

/// The first check of the instance that can be published. That leaves out those of loopback, of
/// host names, and with a method that could change something.
[[nodiscard]] std::optional<PublishedCheck> published_check_of(const control::ServiceSpec& spec);

/// A check connects to the port of the instance, so a refusal there means that it has ended.
[[nodiscard]] bool has_check_of_port(const control::ServiceSpec& spec);

/// False for a loopback or link-local address that the host of the instance does not announce.
[[nodiscard]] bool has_trusted_address(const control::ServiceRow& row);

/// What this host would run. Any member can publish anything, so the request goes only to the IP
/// address of the instance, and never to this machine or to a link-local one by another's word.
[[nodiscard]] std::optional<control::ServiceCheck> runnable(const PublishedCheck& check,
                                                            const control::ServiceRow& row);

}  // namespace grapevine::service
