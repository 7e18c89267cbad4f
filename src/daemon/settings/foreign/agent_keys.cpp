#include "daemon/settings/foreign/agent_keys.hpp"

#include <algorithm>
#include <array>
#include <fmt/core.h>
#include <ranges>
#include <string>

#include "base/text.hpp"

namespace grapevine::daemon {
namespace {

struct AgentKeys {
    std::string_view names;  ///< Separated by blanks.
    std::string_view cure;
};

constexpr auto kAgentKeys = std::to_array<AgentKeys>({
    {"retry_join start_join retry_join_wan start_join_wan",
     "use seeds in [overlay.NAME]; a seed without a port gets 9471"},
    {"retry_interval retry_max retry_max_attempts rejoin_after_leave",
     "leave it out: the daemon keeps trying its seeds and the members that it knew"},
    {"datacenter",
     "name the overlay so, as in [overlay.dc1]; for several in one overlay use zone_label"},
    {"node_name", "use name at the top of the file"},
    {"node_id disable_host_node_id",
     "leave it out: the daemon makes its id and keeps it in the folder state"},
    {"node_meta tags role", "use labels"},
    {"data_dir snapshot_path", "use state at the top of the file"},
    {"bind_addr bind serf_lan interface",
     "use bind in [overlay.NAME], with a port: 0.0.0.0:9471 or eth1:9471"},
    {"advertise_addr advertise_addr_wan advertise",
     "use advertise in [overlay.NAME], a list of addresses with ports"},
    {"client_addr addresses rpc_addr", "use bind in [http], [consul] and [dns], each with a port"},
    {"ports", "write each port in its bind: in [overlay.NAME], [http], [consul] and [dns]"},
    {"encrypt encrypt_key keyring_file",
     "use keys in [overlay.NAME], with a new key from grapevine keys generate"},
    {"server bootstrap bootstrap_expect raft_protocol autopilot performance primary_datacenter",
     "leave it out: there are no servers, and all daemons are equal"},
    {"profile gossip_lan gossip_wan", "use profile in [overlay.NAME]: fast, lan or wan"},
    {"discover", "use multicast in [overlay.NAME]"},
    {"leave_on_terminate skip_leave_on_interrupt",
     "leave it out: to leave an overlay, run grapevine leave"},
    {"domain alt_domain", "use domain and second_domain in [dns]"},
    {"dns_config", "use ttl, only_passing and addresses_max in [dns]"},
    {"recursors", "let the resolver of the host ask the daemon: grapevine dns setup"},
    {"log_level log_json", "use level and format in [log]"},
    {"log_file enable_syslog syslog_facility", "leave it out: the daemon logs to standard error"},
    {"service check checks",
     "put each service with its checks into a file of the folder services.d"},
    {"enable_script_checks enable_local_script_checks",
     "leave it out: files of services.d can have scripts, and the API cannot"},
    {"watches event_handlers",
     "run grapevine render for services and keys, grapevine subscribe for events"},
    {"acl rpc_auth", "make tokens with POST /v1/tokens, and see anonymous in [consul]"},
    {"cert_file key_file ca_file tls verify_incoming verify_outgoing",
     "use tls_certificate and tls_key in [http]; keys encrypts what members exchange"},
    {"ui ui_config", "leave it out: grapevine ui opens the page"},
    {"telemetry statsd_addr statsite_addr", "leave it out: Prometheus reads /metrics of the API"},
    {"connect", "leave it out: there is no service mesh"},
    {"disable_update_check", "leave it out: the daemon never looks for updates"},
});

/// The length of the comment, quoted text or word with which `text` begins; else 1.
std::size_t agent_token_size(std::string_view text) {
    if (text.starts_with('#') || text.starts_with("//"))
        return std::min(text.find('\n'), text.size());
    if (text.starts_with('"')) {
        std::size_t end = 1;
        while (end < text.size() && text[end] != '"') end += text[end] == '\\' ? 2U : 1U;
        return std::min(end + 1, text.size());
    }
    const std::size_t end = text.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789_-.");
    return std::clamp<std::size_t>(end, 1, text.size());
}

struct AgentFile {
    std::vector<std::string_view> keys{};  ///< The known ones, each once.
    bool has_block = false;                ///< As in `ports {`, which TOML does not have.
};

/// `top`: the number of brackets around the keys of the top level.
AgentFile scan_agent_file(std::string_view text, int top) {
    AgentFile file;
    int depth = 0;
    std::string_view last;
    while (!text.empty()) {
        const std::string_view token = text.substr(0, agent_token_size(text));
        text.remove_prefix(token.size());
        if (trim(token, kBlanksAndLineEnds).empty()) continue;
        const bool ends_key = token == ":" || token == "=" || token == "{";
        if (depth == top && ends_key && cure_for_agent_key(last)) {
            file.has_block = file.has_block || token == "{";
            if (std::ranges::count(file.keys, last) == 0) file.keys.push_back(last);
        }
        if (token == "{" || token == "[") ++depth;
        if (token == "}" || token == "]") --depth;
        last = trim(token, "\"");
    }
    return file;
}

}  // namespace

std::optional<std::string_view> cure_for_agent_key(std::string_view name) {
    for (const AgentKeys& keys : kAgentKeys) {
        for (const auto each : std::views::split(keys.names, ' ')) {
            if (std::ranges::equal(each, name)) return keys.cure;
        }
    }
    return std::nullopt;
}

std::vector<Refusal> refusals_of_agent_file(std::string_view text, std::string_view place) {
    const bool is_json = trim(text, kBlanksAndLineEnds).starts_with('{');
    const AgentFile file = scan_agent_file(text, is_json ? 1 : 0);
    if (!is_json && !file.has_block && !place.ends_with(".hcl")) return {};
    std::vector<Refusal> refusals;
    refusals.push_back(
        {.message = fmt::format("{}: this is not TOML, but {}", place, is_json ? "JSON" : "HCL"),
         .cure = "write a new file, with lines such as name = \"web-1\"; see https://toml.io"});
    for (const std::string_view key : file.keys) {
        refusals.push_back({.message = fmt::format("{}: {}: {}", place, key, kIsAgentKey),
                            .cure = std::string(cure_for_agent_key(key).value_or("")),
                            .field = std::string(key)});
    }
    return refusals;
}

}  // namespace grapevine::daemon
