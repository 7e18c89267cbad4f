// /v1/coordinate: the network coordinates that this daemon knows. They have the form of Serf's.

#include <array>
#include <map>
#include <string>
#include <utility>

#include "api/consul/call.hpp"
#include "api/consul/documents.hpp"
#include "control/topology.hpp"

namespace grapevine::api::consul {
namespace {

using NodeNames = std::map<std::string, std::string>;  ///< By the id of the host.

/// Of those hosts whose coordinates are known.
json::array coordinates_of(const control::TopologyView& topology, const NodeNames& names) {
    json::array entries;
    for (const control::TopologyView::Member& member : topology.members) {
        if (!member.coordinate || !names.contains(member.id)) continue;
        const control::Coordinate& known = *member.coordinate;
        json::object entry;
        entry["Node"] = names.at(member.id);
        entry["Segment"] = "";
        json::object& coordinate = entry["Coord"].emplace_object();
        coordinate["Vec"] = json::array(known.position.begin(), known.position.end());
        coordinate["Error"] = known.error;
        coordinate["Adjustment"] = known.adjustment;
        coordinate["Height"] = known.height;
        entries.push_back(std::move(entry));
    }
    return entries;
}

void with_coordinates(const Call& call, NodeNames names, std::function<void(json::array)> then) {
    call.control.on(
        call.overlay, [](const control::OverlayQueries& queries) { return queries.topology(); },
        [reply = call.reply, names = std::move(names),
         then = std::move(then)](const Outcome<control::TopologyView>& topology) {
            if (!topology) return reply.refuse(topology.error());
            then(coordinates_of(*topology, names));
        });
}

/// Of all nodes, or of the one in the path.
Attempt<void> list_coordinates(const Call& call) {
    const std::string& wanted = call.query.argument;
    NodeNames names;
    for (const control::ServiceHost& host : call.lookup().hosts()) {
        if (call.datacenters.has(host) && (wanted.empty() || host.name == wanted))
            names[host.id] = host.name;
    }
    with_coordinates(call, std::move(names),
                     [reply = call.reply, wanted](const json::array& entries) {
                         if (entries.empty() && !wanted.empty()) return reply.text({}, 404);
                         reply.document(entries);
                     });
    return {};
}

/// Consul lists its servers, and each daemon names itself.
Attempt<void> list_datacenter_coordinates(const Call& call) {
    const control::ServiceHost own = GV_TRY(call.own_host());
    const std::string datacenter = call.datacenters.of(own);
    with_coordinates(call, {{own.id, own.name + "." + datacenter}},
                     [reply = call.reply, datacenter](json::array entries) {
                         json::object area =
                             object_of({{"Datacenter", datacenter}, {"AreaID", "wan"}});
                         area["Coordinates"] = std::move(entries);
                         reply.document(json::array(1, json::value(std::move(area))));
                     });
    return {};
}

constexpr std::array kCoordinateRoutes = {
    Route{"GET", "coordinate/nodes", list_coordinates, Follows::hosts},
    Route{"GET", "coordinate/node/", list_coordinates, Follows::hosts},
    Route{"GET", "coordinate/datacenters", list_datacenter_coordinates}};

}  // namespace

std::span<const Route> coordinate_routes() {
    return kCoordinateRoutes;
}

}  // namespace grapevine::api::consul
