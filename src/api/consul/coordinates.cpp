// /v1/coordinate: the network coordinates that this daemon knows. They have the form of Serf's.

#include <algorithm>
#include <array>
#include <string>
#include <utility>
#include <vector>

#include "api/consul/call.hpp"
#include "api/consul/documents.hpp"
#include "control/topology.hpp"

namespace grapevine::api::consul {
namespace {

json::object entry_of(const std::string& node, const control::Coordinate& known) {
    json::object entry;
    entry["Node"] = node;
    entry["Segment"] = "";
    json::object& coordinate = entry["Coord"].emplace_object();
    coordinate["Vec"] = json::array(known.position.begin(), known.position.end());
    coordinate["Error"] = known.error;
    coordinate["Adjustment"] = known.adjustment;
    coordinate["Height"] = known.height;
    return entry;
}

using Placed = std::vector<control::TopologyView::Member>;

/// Passes on those members whose coordinates are known.
void with_coordinates(const Call& call, std::function<void(const Call&, Placed)> then) {
    call.control.on(
        call.overlay, [](const control::OverlayQueries& queries) { return queries.topology(); },
        [kept = call.kept(), then = std::move(then)](Outcome<control::TopologyView> topology) {
            if (!topology) return kept->reply.refuse(topology.error());
            if (kept->tasks.expired()) return kept->reply.refuse(control::overlay_ended());
            std::erase_if(topology->members, [](const auto& each) { return !each.coordinate; });
            then(*kept, std::move(topology->members));
        });
}

Attempt<void> list_coordinates(const Call& call) {
    with_coordinates(call, [](const Call& asked, Placed placed) {
        const std::size_t count = placed.size();
        auto encode = [kept = asked.kept(), placed = std::move(placed)](std::size_t at) {
            const auto host = kept->lookup().host(control::member_id_of(placed[at].id));
            const auto& coordinate = placed[at].coordinate;
            const bool is_wanted = host && coordinate && kept->datacenters.has(*host);
            return is_wanted ? text_of(entry_of(host->name, *coordinate)) : "";
        };
        asked.reply.list(*asked.tasks.lock(), LongList::each_of(count, std::move(encode)));
    });
    return {};
}

/// One entry with this name for the host, or none if its coordinates are not known.
json::array entries_for(const Placed& placed, const std::string& id, const std::string& node) {
    const auto found = std::ranges::find(placed, id, &control::TopologyView::Member::id);
    if (found == placed.end()) return {};
    const auto& coordinate = found->coordinate;
    return coordinate ? json::array(1, json::value(entry_of(node, *coordinate))) : json::array();
}

Attempt<void> show_coordinates(const Call& call) {
    with_coordinates(call, [](const Call& asked, const Placed& placed) {
        const auto host = asked.lookup().host_named(asked.query.argument);
        json::array entries;
        if (host && host->name == asked.query.argument && asked.datacenters.has(*host))
            entries = entries_for(placed, host->id, host->name);
        entries.empty() ? asked.reply.text({}, 404) : asked.reply.document(entries);
    });
    return {};
}

/// Consul lists its servers, and each daemon names itself.
Attempt<void> list_datacenter_coordinates(const Call& call) {
    const control::ServiceHost own = GV_TRY(call.own_host());
    const std::string datacenter = call.datacenters.of(own);
    with_coordinates(call, [own, datacenter](const Call& asked, const Placed& placed) {
        json::object area = object_of({{"Datacenter", datacenter}, {"AreaID", "wan"}});
        area["Coordinates"] = entries_for(placed, own.id, own.name + "." + datacenter);
        asked.reply.document(json::array(1, json::value(std::move(area))));
    });
    return {};
}

constexpr std::array kCoordinateRoutes = {
    Route{"GET", "coordinate/nodes", list_coordinates, Follows::hosts},
    Route{"GET", "coordinate/node/", show_coordinates, Follows::hosts},
    Route{"GET", "coordinate/datacenters", list_datacenter_coordinates}};

}  // namespace

std::span<const Route> coordinate_routes() {
    return kCoordinateRoutes;
}

}  // namespace grapevine::api::consul
