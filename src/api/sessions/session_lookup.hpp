#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "api/json/schema.hpp"
#include "api/sessions/session.hpp"

namespace grapevine::api {

/// Keeps a client's copy of the available instances of one service current: first all of them, then
/// the differences. It does not use the log, so it cannot miss a change. It sends nothing while the
/// lists of a starting daemon are incomplete, so the client keeps the copy that it has.
///
/// Bounds: one copy of the instances; each change of the service compares all of them.
class SessionLookup final : public SessionPart, public std::enable_shared_from_this<SessionLookup> {
public:
    struct Wanted {
        std::string name;
        std::vector<std::string> tags;  ///< An instance must have all of them.
    };

    SessionLookup(control::Control& control, std::shared_ptr<control::Services> services,
                  Session& session, std::string part, Wanted wanted);

    [[nodiscard]] std::string read(std::size_t bytes_max) override;
    void advance() override { ask_for_distances(); }

private:
    using Instances = std::map<std::string, control::ServiceInstance>;  ///< By "host_id/id".

    [[nodiscard]] Instances find_available();
    void ask_for_distances();
    void take_distances(const std::vector<control::MemberView>& members);

    control::Control& control_;
    std::shared_ptr<control::Services> services_;
    std::string overlay_;
    std::string part_;
    Wanted wanted_;
    std::function<void()> wake_;
    std::shared_ptr<void> change_handle_;
    Instances sent_;
    std::map<std::string, std::optional<std::int64_t>> rtt_us_;  ///< Of other hosts in `sent_`.
    std::optional<std::uint64_t> sent_index_;
    bool has_new_distances_ = false;
    bool is_asking_ = false;
};

boost::json::object instances_item_schema(Schemas& schemas);

}  // namespace grapevine::api
