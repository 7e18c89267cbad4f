#include "api/auth/removals.hpp"

#include <algorithm>
#include <array>

namespace grapevine::api {

std::span<const Removal> removals() {
    using enum Removes;
    using Kind = AuditLog::Kind;
    static constexpr std::array kAll{
        Removal{"redeemLogin", nothing},
        Removal{"offerLogin", nothing},
        Removal{"createOverlay", nothing},
        Removal{"createToken", nothing},
        Removal{"draftRulings", nothing},
        Removal{"addInvitation", nothing},
        Removal{"inviteToOverlay", nothing},
        Removal{"joinSeeds", nothing},
        Removal{"joinByInvitation", nothing},
        Removal{"rejoinOverlay", nothing},
        Removal{"publishEvent", nothing},
        Removal{"publishBatch", nothing},
        Removal{"askQuery", nothing},
        Removal{"answerQuery", nothing},
        Removal{"openSession", nothing},
        Removal{"putSubscription", nothing},
        Removal{"reportProgress", nothing},
        Removal{"putLookup", nothing},
        Removal{"putFollowedKeys", nothing},
        Removal{"putHandler", nothing},
        Removal{"putWill", nothing},
        Removal{"putWorker", nothing},
        Removal{"declareGroup", nothing},
        Removal{"retryJobs", nothing},
        Removal{"runSql", nothing},
        Removal{"confirmService", nothing},
        Removal{"reportApplied", nothing},
        Removal{"endLogin", own},
        Removal{"deleteToken", own},
        Removal{"changeOverlay", own},
        Removal{"removeOverlay", own},
        Removal{"leaveOverlay", own},
        Removal{"leaveForGood", own},
        Removal{"startDns", nothing},
        Removal{"stopDns", own},
        Removal{"reloadConfiguration", own},
        Removal{"maintainHost", own},
        Removal{"endHostMaintenance", own},
        Removal{"setAggregate", own},
        Removal{"eraseAggregate", own},
        Removal{"setRecordKey", own},
        Removal{"eraseRecordKey", own, Kind::key_deletion},
        Removal{"setZoneValue", own},
        Removal{"eraseZoneValue", own, Kind::key_deletion},
        Removal{"reportConditions", own},
        Removal{"erasePart", own},
        Removal{"answerJobs", own},
        Removal{"deleteJobs", own, Kind::job_deletion},
        Removal{"putState", key},
        Removal{"loadState", key},
        Removal{"eraseState", key, Kind::key_deletion},
        Removal{"putService", instance},
        Removal{"addProgram", instance},
        Removal{"importService", instance},
        Removal{"putRegistration", instance},
        Removal{"checkService", instance},
        Removal{"reportService", instance},
        Removal{"stopService", instance},
        Removal{"explainServiceEnd", instance},
        Removal{"eraseService", instance, Kind::deregistration},
        Removal{"maintainService", instance, Kind::drain},
        Removal{"endServiceMaintenance", instance, Kind::drain},
        Removal{"dismissProblem", named, Kind::dismissal},
        Removal{"retire", named},
        Removal{"forgetMember", group},
        Removal{"retireGroup", group},
        Removal{"returnConfig", group},
        Removal{"submitRulings", by_ruling},
        Removal{"rotateKeys", by_ruling},
        Removal{"wipe", by_ruling},
        Removal{"adoptDecision", by_ruling},
        Removal{"proposeConfig", by_ruling},
        Removal{"setSummaryStatement", by_ruling},
        Removal{"removeSummaryStatement", by_ruling},
    };
    return kAll;
}

Removal removal_of(std::string_view operation) {
    const auto found = std::ranges::find(removals(), operation, &Removal::operation);
    return found != removals().end() ? *found : Removal{operation, Removes::nothing};
}

}  // namespace grapevine::api
