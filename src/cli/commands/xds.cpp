#include "cli/commands/xds.hpp"

#include <boost/json/serialize.hpp>
#include <fmt/core.h>

#include "base/endpoint.hpp"
#include "cli/daemon_command.hpp"
#include "daemon/settings/config.hpp"

namespace grapevine::cli {
namespace {

struct XdsBootstrap : DaemonCommand {
    using DaemonCommand::DaemonCommand;

    TextOption id{this, "--id NAME", "The name under which drains and conditions show the client."};
    TextOption address{this, "--address ADDRESS",
                       "Where the client reaches the daemon. Default: ask the daemon."};

    Attempt<void> run() override {
        const std::string server = address->empty() ? GV_TRY(xds_address_of(remote)) : *address;
        if (server.empty()) {
            return fail(
                ExitCode::failed, "the daemon does not serve xDS",
                fmt::format("set xds.bind = \"{}\", and restart it", daemon::kUsualXdsAddress));
        }
        if (!Endpoint::parse(server)) {
            return fail(ExitCode::usage,
                        fmt::format("'{}' is not an IP address with a port", safe_text(server)),
                        "write an IP address and a port, as in xds.bind");
        }
        console.out << xds_bootstrap(server, id->empty() ? "unnamed" : *id) << '\n';
        return {};
    }
};

}  // namespace

std::string xds_bootstrap(const std::string& address, const std::string& id) {
    // The client of Node fails without a locality. An empty one is enough.
    return fmt::format(R"({{"xds_servers":[{{"server_uri":{},"channel_creds":)"
                       R"([{{"type":"insecure"}}],"server_features":["xds_v3"]}}],)"
                       R"("node":{{"id":{},"locality":{{}}}}}})",
                       json::serialize(json::value(address)), json::serialize(json::value(id)));
}

Attempt<std::string> xds_address_of(Remote& remote) {
    const json::value info = GV_TRY(remote.get("/v1/info"));
    return text_at(info, "xds_address");
}

void add_xds(Commands& commands) {
    Commands family = commands.add_family("xds", "Services for gRPC clients.");
    family.add<XdsBootstrap>("bootstrap", "Print the configuration that a gRPC client needs.",
                             R"text(Examples:
  export GRPC_XDS_BOOTSTRAP_CONFIG="$(grapevine xds bootstrap --id shop)"
  grapevine xds bootstrap --address 172.17.0.1:8502 > bootstrap.json

The client then calls a service as xds:///NAME. 'grapevine service run' sets the variable.)text");
}

}  // namespace grapevine::cli
