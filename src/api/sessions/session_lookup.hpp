#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "api/json/schema.hpp"
#include "api/sessions/session.hpp"
#include "control/choice/choice.hpp"
#include "control/long_tasks.hpp"
#include "control/service_list.hpp"
#include "control/service_readers.hpp"

namespace grapevine::api {

/// Keeps a client's copy of the available instances of one service current: first all of them, then
/// the differences. It does not use the log, so it cannot miss a change. It sends nothing while the
/// lists of a starting daemon are incomplete or the members of `wait_for` are missing, so the
/// client keeps the copy that it has, and with it the owners of keys.
///
/// Instances that this host avoids (control::Choice) are marked, and not left out: the owners of
/// keys must be the same on all hosts. Those that it uses although they are not available are sent
/// as if they were.
///
/// On request, items of their own name the instances that fail their checks. A client ends a read
/// that hangs at such an instance, and lets it go on at one that has left the list otherwise.
///
/// A new round trip sends all instances of its host again, and all sessions see it at about the
/// same time. So that happens in steps of `distance_tasks`, between which the thread answers DNS.
///
/// Bounds: pointers to the lists that it sent last, and a distance for each host. All lookups share
/// the comparison of two lists.
class SessionLookup final : public SessionPart, public std::enable_shared_from_this<SessionLookup> {
public:
    struct Wanted {
        std::string name;
        std::vector<std::string> tags;  ///< An instance must have all of them.
        std::string who{};              ///< As a reader of the service.
        bool with_failing = false;
        bool only_existence = false;  ///< The part is then a SessionExistence.
    };

    SessionLookup(control::Control& control, std::shared_ptr<control::Services> services,
                  control::LongTasks& distance_tasks, Session& session, std::string part,
                  Wanted wanted);

    void read(std::string& items, std::size_t bytes_max) override;
    /// The member that completes the view changes no list.
    [[nodiscard]] bool awaits_log() const override { return is_withheld_; }
    void advance() override { ask_for_distances(); }

private:
    /// Another host with instances that the client has.
    struct Host {
        std::size_t instances = 0;
        std::optional<std::int64_t> rtt_us{};
    };

    [[nodiscard]] control::ServiceReaders::Attachment attach();
    /// HTTP clients write a host in lower case. So, as in DNS, such a name means the one service
    /// that differs from it only in case, until a service has the name itself.
    void follow_spelling();
    [[nodiscard]] std::string read_difference(const control::Outlook& outlook);
    [[nodiscard]] std::string read_failing();
    [[nodiscard]] std::shared_ptr<const control::ServiceList> avoided_of(
        const control::ServiceList& list, const control::Outlook& outlook) const;
    /// `list`, with stand-ins where this host uses them.
    [[nodiscard]] std::shared_ptr<const control::ServiceList> as_shown(
        const std::shared_ptr<const control::ServiceList>& list,
        const control::Outlook& outlook) const;
    [[nodiscard]] control::Choice choose(const control::ServiceList& list,
                                         const control::Outlook& outlook) const;
    [[nodiscard]] std::vector<std::string> part_key(const char* purpose) const;
    [[nodiscard]] bool has_tags(const control::ServiceRow& row) const;
    [[nodiscard]] bool is_wanted(const control::ServiceRow& row) const;
    /// Counts the instances of each host, and asks for the distance of new ones.
    void count_hosts(const control::ServiceList::Difference& difference);
    void ask_for_distances();
    void take_distances(const std::vector<control::MemberView>& members);
    /// Sends the instances of a few hosts of `shifted_`.
    control::LongTasks::Progress send_distances();

    control::Control& control_;
    std::shared_ptr<control::Services> services_;
    control::LongTasks& distance_tasks_;
    std::string overlay_;
    std::string part_;
    Wanted wanted_;
    std::function<void()> wake_;
    std::shared_ptr<void> change_handle_;
    std::shared_ptr<void> failing_handle_;
    std::string asked_name_;  ///< `wanted_` has the name of the service that is followed.
    bool has_found_asked_name_ = false;
    control::ServiceReaders::Attachment attachment_;
    std::uint64_t confirmed_index_ = 0;
    std::shared_ptr<const control::ServiceList> sent_;
    std::shared_ptr<const control::ServiceList> avoided_;  ///< A part of `sent_`.
    std::shared_ptr<const control::ServiceList> sent_failing_;
    std::map<std::string, Host> hosts_;  ///< By id.
    std::set<std::string> shifted_;      ///< The hosts whose new distance waits for its step.
    std::set<std::string> moved_;        ///< The hosts whose new distance the next `read` sends.
    bool is_asking_ = false;
    bool is_failing_due_ = false;  ///< `sent_failing_` may be outdated although its index is not.
    bool is_withheld_ = true;  ///< The last `read` could not bring the client's copy up to date.
};

/// Wakes the session. Ends it if the lists are no longer kept up to date, so that the client knows.
[[nodiscard]] std::function<void()> waker_of_lookup(Session& session,
                                                    const control::ServiceLookup& lookup);

boost::json::object instances_item_schema(Schemas& schemas);
boost::json::object failing_item_schema(Schemas& schemas);

}  // namespace grapevine::api
