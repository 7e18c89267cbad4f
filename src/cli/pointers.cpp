#include "cli/pointers.hpp"

#include <algorithm>
#include <array>
#include <span>

namespace grapevine::cli {
namespace {

struct Pointer {
    std::string_view word;
    std::string_view cure;
};

constexpr std::array kCommandPointers{
    Pointer{"acl", "use 'grapevine token' for programs, and 'grapevine admission' for hosts"},
    Pointer{"catalog", "use 'grapevine service list' or 'grapevine members'"},
    Pointer{"connect", "Grapevine has no service mesh"},
    Pointer{"event", "use 'grapevine publish'"},
    Pointer{"exec", "use 'grapevine query', which a handler of 'grapevine render' can answer"},
    Pointer{"force-leave",
            "use 'grapevine retire HOST', or 'grapevine evict HOST' for a stolen one"},
    Pointer{"intention", "Grapevine has no service mesh"},
    Pointer{"keygen", "use 'grapevine keys generate'; 'grapevine init' makes a key by itself"},
    Pointer{"keyring", "use 'grapevine keys status' and 'grapevine keys rotate'"},
    Pointer{"lock", "Grapevine has no locks; 'grapevine work' gives each job to one worker"},
    Pointer{"maint", "use 'grapevine service drain' and 'grapevine service restore'"},
    Pointer{"monitor", "read the log with 'journalctl -f -u grapevine', or use 'grapevine top'"},
    Pointer{"services", "use 'grapevine service list' or 'grapevine service register'"},
    Pointer{"snapshot", "use 'grapevine state dump' and 'grapevine state load'"},
    Pointer{"validate", "use 'grapevine agent --check'"},
    Pointer{"watch",
            "use 'grapevine service watch', 'grapevine state watch' or 'grapevine render'"},
};

constexpr std::array kAgentPointers{
    Pointer{"bootstrap-expect",
            "there are no servers; run 'grapevine init NAME' on the first host"},
    Pointer{"client", "use --http-bind, --dns-bind or --consul-bind"},
    Pointer{"config-dir", "use --config for the settings, and --services for a folder of services"},
    Pointer{"config-file", "use --config"},
    Pointer{"data-dir", "use --state"},
    Pointer{"datacenter", "use --overlay NAME, or --host-label dc=NAME for a zone of one overlay"},
    Pointer{"dev", "use --overlay demo, or run 'grapevine demo'"},
    Pointer{"dns-port", "use --dns-bind"},
    Pointer{"encrypt", "use --key, with a key of 'grapevine keys generate'"},
    Pointer{"http-port", "use --http-bind, or --consul-bind for clients of Consul"},
    Pointer{"node", "use --name"},
    Pointer{"node-meta", "use --host-label"},
    Pointer{"retry-join", "use --seed, or --join with an invitation"},
    Pointer{"server", "there are no servers; run 'grapevine init NAME' on the first host"},
    Pointer{"ui", "the dashboard is always on: run 'grapevine ui'"},
};

std::optional<std::string_view> find_pointer(std::span<const Pointer> all, std::string_view word) {
    const auto found = std::ranges::find(all, word, &Pointer::word);
    return found == all.end() ? std::nullopt : std::optional(found->cure);
}

}  // namespace

std::optional<std::string_view> pointer_for_command(std::string_view word) {
    return find_pointer(kCommandPointers, word);
}

std::optional<std::string_view> pointer_for_agent_flag(std::string_view flag) {
    flag.remove_prefix(std::min(flag.find_first_not_of('-'), flag.size()));
    return find_pointer(kAgentPointers, flag.substr(0, flag.find('=')));
}

}  // namespace grapevine::cli
