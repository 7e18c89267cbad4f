#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

// What a client of Consul gives beyond a native registration. It reads back as it was given, and
// its presence says that Consul's rules apply: docs/guide/consul.md has them.
namespace grapevine::control {

enum class ServiceStatus : std::uint8_t;

struct TaggedAddress {
    std::string name;
    std::string address;
    std::uint16_t port = 0;
    friend bool operator==(const TaggedAddress&, const TaggedAddress&) = default;
};

struct ConsulService {
    std::vector<std::string> tags{};  ///< In their order, with repeated and empty ones.
    std::uint16_t warning_weight = 1;
    bool is_tag_override_enabled = false;
    std::vector<TaggedAddress> addresses{};
    std::string socket_path{};
    std::string region{};  ///< This and the next: its `Locality`.
    std::string zone{};
    friend bool operator==(const ConsulService&, const ConsulService&) = default;
};

struct ConsulCheck {
    std::string title{};  ///< Its `Name`. The name of a ServiceCheck is the `CheckID`.
    std::string notes{};
    std::string body{};         ///< http: of the request.
    std::string server_name{};  ///< With TLS: for SNI and the certificate. Empty: the target's.
    bool follows_redirects = true;
    std::uint64_t failures_before_warning = 0;  ///< 0: failures never give a warning.
    std::uint64_t output_bytes_max = 0;         ///< 0: kCheckOutputBytesMax.
    std::string first_status{};  ///< Until its first result: passing, warning, or empty for none.
    friend bool operator==(const ConsulCheck&, const ConsulCheck&) = default;
};

/// A check as all hosts know it.
struct ListedCheck {
    std::string id;
    std::string title{};
    std::string type{};
    std::string notes{};
    std::uint64_t interval_ms = 0;  ///< 0 if it is not run. So for the timeout.
    std::uint64_t timeout_ms = 0;
    ServiceStatus status{};
    std::string output{};  ///< The beginning, and only while it is critical or warns.
    friend bool operator==(const ListedCheck&, const ListedCheck&) = default;
};

/// What all hosts know of an instance that a client of Consul has registered.
struct ConsulListing {
    ConsulService given;
    std::vector<ListedCheck> checks{};
    std::optional<std::string> drain{};  ///< Why it is taken out, apart from its host.
    friend bool operator==(const ConsulListing&, const ConsulListing&) = default;
};

}  // namespace grapevine::control
