#pragma once

#include <cassert>
#include <functional>
#include <memory>
#include <string>
#include <type_traits>
#include <utility>
#include <vector>

#include "base/bytes.hpp"
#include "base/error.hpp"
#include "control/aggregate.hpp"
#include "control/lab.hpp"
#include "control/log.hpp"
#include "control/overlay.hpp"
#include "control/overlay_spec.hpp"
#include "control/queries.hpp"
#include "control/services.hpp"
#include "control/sql.hpp"
#include "control/views.hpp"

// The interface between the daemon and its clients (HTTP, old clients).
namespace grapevine::control {

/// The target and the answer type of a question, derived from the type of its function:
/// `Outcome<T>(On&)`, `T(On&)`, or `void(On&, Reply<T>)` if it answers later.
template <typename Function>
struct QuestionForm;
template <typename T, typename Target>
struct QuestionForm<T(Target&)> {
    using On = std::remove_const_t<Target>;
    using Answer = T;
};
template <typename T, typename Target>
struct QuestionForm<Outcome<T>(Target&)> : QuestionForm<T(Target&)> {};
template <typename T, typename Target>
struct QuestionForm<void(Target&, Reply<T>)> : QuestionForm<T(Target&)> {};
template <typename T, typename... Arguments>
struct QuestionForm<T(Arguments...) const> : QuestionForm<T(Arguments...)> {};

template <typename Class, typename Function>
QuestionForm<Function> question_form(Function Class::*);

/// What a reload of the configuration has not done.
struct ReloadView {
    std::vector<Refusal> problems;  ///< What was refused or left out.
    std::vector<std::string> keys_needing_restart;
};

/// The daemon as the outside sees it. All calls and replies happen on the thread of the API.
class Control {
public:
    virtual ~Control() = default;

    // -- The daemon and its overlays --
    [[nodiscard]] virtual InfoView info() const = 0;
    /// Replaces the conditions of one client; see control/reported_conditions.hpp.
    virtual Outcome<void> report_conditions(const std::string& overlay, const std::string& reporter,
                                            std::vector<Condition> conditions) = 0;
    /// Reads the configuration and the service files again, and replies when they are applied.
    virtual void reload(Reply<ReloadView> reply) = 0;
    /// In the text format of Prometheus.
    virtual void metrics(Reply<std::string> reply) = 0;
    virtual void list_overlays(Reply<std::vector<OverlayView>> reply) = 0;
    virtual void show_overlay(const std::string& overlay, Reply<OverlayView> reply) = 0;
    virtual void create_overlay(OverlaySpec spec, Reply<OverlayView> reply) = 0;
    virtual void change_overlay(OverlaySpec spec, Reply<OverlayView> reply) = 0;
    /// Leaves the overlay, and deletes its definition, identity and records.
    virtual void remove_overlay(const std::string& overlay, Reply<void> reply) = 0;
    /// Leaves, but keeps the definition: the overlay is silent until it is joined again.
    virtual void leave_overlay(const std::string& overlay, Reply<void> reply) = 0;
    /// Leaves as a retired host, and stays out when the daemon starts again.
    virtual void leave_for_good(const std::string& overlay, Reply<void> reply) = 0;
    /// Opens an overlay that was left or has failed. Does nothing to one that runs.
    virtual void rejoin_overlay(const std::string& overlay, Reply<void> reply) = 0;
    /// Contacts these seeds now, and keeps them. Opens an overlay that was left.
    virtual void add_seeds(const std::string& overlay, const std::vector<std::string>& seeds,
                           Reply<void> reply) = 0;
    /// Creates the overlay that an invitation describes, or adds its seeds if we are in it already,
    /// and its keys if we have missed a rotation.
    virtual void join(const std::string& token, Reply<OverlayView> reply) = 0;
    /// An invitation for others. `seeds` replaces the addresses that it would carry.
    virtual void invite(const std::string& overlay, std::vector<std::string> seeds,
                        Reply<std::string> reply) = 0;
    /// The overlay ends with the daemon, as in the original.
    virtual void create_gossiperl(const std::string& overlay, gossiperl::Settings settings,
                                  Reply<void> reply) = 0;
    /// `ip`, `iface`, `port` and `member_name` must be what they are: conflict otherwise.
    virtual void change_gossiperl(const std::string& overlay, gossiperl::Settings settings,
                                  Reply<void> reply) = 0;

    // -- One overlay --
    /// Puts `question` to a running overlay, on the thread of that overlay, and gives the answer to
    /// `reply` here: `on("a", [](const OverlayAdmin& admin) { return admin.keys(); }, reply)`.
    /// Refused if the overlay does not run, or is of the other protocol.
    template <typename Question, typename Then>
    void on(const std::string& overlay, Question question, Then reply);
    /// Puts `Overlay::publish` in that way.
    virtual void publish(const std::string& overlay, Publication wanted,
                         Reply<PublishReceipt> reply);
    /// Puts `OverlayMap::state` in that way. The reply can come within the call.
    virtual void read_key(const std::string& overlay, const std::string& key,
                          const std::string& elements_after, Reply<StateEntryView> reply);

    /// A number that no other worker of this daemon has had.
    [[nodiscard]] std::uint64_t next_worker() { return ++last_worker_; }
    /// Puts `OverlayGroups::put_worker` in that way. `take` is called on the thread of the API.
    void put_worker(const std::string& overlay, std::uint64_t worker, WorkerSpec spec,
                    JobTaker take, Reply<void> reply);
    /// Puts `OverlayGroups::answer_jobs` in that way.
    virtual void answer_jobs(const std::string& overlay, std::uint64_t worker, JobAnswers answers,
                             Reply<void> reply);

    /// Refused (unavailable) while a running overlay has not found the members of its `wait_for`.
    /// Then nothing may be answered that speaks for the whole overlay.
    [[nodiscard]] virtual Outcome<void> check_view(const std::string& overlay) = 0;
    /// The log of an overlay, or nothing if there is no such overlay.
    [[nodiscard]] virtual std::shared_ptr<Log> log(const std::string& overlay) = 0;
    [[nodiscard]] virtual Outcome<std::shared_ptr<Aggregates>> aggregates(
        const std::string& overlay) = 0;
    [[nodiscard]] virtual Outcome<std::shared_ptr<Services>> services(
        const std::string& overlay) = 0;
    virtual void run_sql(const std::string& overlay, Statement statement,
                         Reply<TableView> reply) = 0;
    /// Asks members something; calls `take` with each answer and then the end, or with a refusal,
    /// from within the call or later. When the handle is destroyed `take` is not called any more,
    /// and the query ends.
    [[nodiscard]] virtual std::shared_ptr<void> query(const std::string& overlay, AskQuery wanted,
                                                      QueryTaker take) = 0;
    /// Calls `take` with each query of this name that a member asks, until the handle is destroyed;
    /// those that are not answered by then are abandoned.
    [[nodiscard]] virtual Outcome<std::shared_ptr<void>> serve(const std::string& overlay,
                                                               const std::string& name,
                                                               CallTaker take) = 0;
    /// What an application says to the query with this id.
    virtual Outcome<void> answer_query(const std::string& overlay, const std::string& id,
                                       Bytes payload) = 0;

    /// Where experiments run; null if nowhere.
    [[nodiscard]] virtual Lab* lab() { return nullptr; }

protected:
    /// Posts tasks between the thread of the API and that of a running overlay.
    struct Passage {
        std::function<void(std::move_only_function<void(Overlay&)>)> there;
        /// Runs the task on the thread of the API, unless the daemon has ended.
        std::function<void(std::move_only_function<void()>)> home;
    };
    [[nodiscard]] virtual Outcome<Passage> reach(const std::string& overlay) = 0;

private:
    std::uint64_t last_worker_ = 0;
};

/// A reply for the thread of an overlay. What `reply` holds is used and destroyed on the thread of
/// the API only.
template <typename T>
Reply<T> from_afar(Reply<T> reply, std::function<void(std::move_only_function<void()>)> home) {
    struct Kept {
        ~Kept() {
            if (reply) home([unused = std::move(reply)] {});
        }
        Reply<T> reply;
        std::function<void(std::move_only_function<void()>)> home;
    };
    const std::shared_ptr<Kept> kept(new Kept{std::move(reply), std::move(home)});
    return [kept](Outcome<T> answer) {
        assert(kept->reply && "a question is answered once");
        kept->home([reply = std::exchange(kept->reply, nullptr),
                    answer = std::move(answer)]() mutable { reply(std::move(answer)); });
    };
}

/// Refused when an overlay of one protocol is asked for what only the other has.
[[nodiscard]] Refusal other_protocol(Overlay& overlay);

template <typename On>
Outcome<On*> part_of(Overlay& overlay) {
    On* found = nullptr;
    if constexpr (std::is_same_v<On, Overlay>) {
        found = &overlay;
    } else if constexpr (std::is_same_v<On, GossiperlOverlay>) {
        found = overlay.gossiperl();
    } else if constexpr (std::is_same_v<On, NativeOverlay>) {
        found = overlay.native();
    } else if constexpr (std::is_same_v<On, OverlayMap>) {
        if (overlay.native()) found = &overlay.native()->map();
    } else if constexpr (std::is_same_v<On, OverlayQueries>) {
        if (overlay.native()) found = &overlay.native()->queries();
    } else if constexpr (std::is_same_v<On, OverlayGroups>) {
        if (overlay.native()) found = &overlay.native()->groups();
    } else if constexpr (std::is_same_v<On, OverlayJobs>) {
        if (overlay.native()) found = &overlay.native()->jobs();
    } else {
        if (overlay.native()) found = &overlay.native()->admin();
    }
    if (found != nullptr) return found;
    return std::unexpected(other_protocol(overlay));
}

/// What a question has answered, and whether the disk has confirmed what it has changed.
template <typename T>
struct Changed {
    Outcome<T> answer;
    Outcome<void> written;
};

/// A change that is made and not on the disk is no refusal: other members may have it already.
/// This calls `reply.doubt` for such a change. A reply without that method gets the disk's error.
template <typename T, typename Then>
void pass_change_on(Outcome<Changed<T>> changed, Then& reply) {
    if (!changed) return reply(Outcome<T>(std::unexpected(changed.error())));
    if (!changed->answer || changed->written) return reply(std::move(changed->answer));
    if constexpr (requires { reply.doubt(Refusal()); }) {
        reply.doubt(changed->written.error());
    } else {
        reply(Outcome<T>(std::unexpected(changed->written.error())));
    }
}

template <typename Question, typename Then>
void Control::on(const std::string& overlay, Question question, Then reply) {
    using Form = decltype(question_form(&Question::operator()));
    using T = typename Form::Answer;
    auto passage = reach(overlay);
    if (!passage) return reply(Outcome<T>(std::unexpected(passage.error())));
    if constexpr (std::is_invocable_v<Question&, typename Form::On&>) {
        // A change is answered when it is on the disk.
        const auto answered = from_afar<Changed<T>>(
            [reply = std::move(reply)](Outcome<Changed<T>> changed) mutable {
                pass_change_on(std::move(changed), reply);
            },
            passage->home);
        passage->there([question = std::move(question), answered](Overlay& found) mutable {
            const auto part = part_of<typename Form::On>(found);
            if (!part) return answered(std::unexpected(part.error()));
            found.when_written(
                [answered, answer = Outcome<T>(question(**part))](Outcome<void> written) mutable {
                    answered(Changed<T>{std::move(answer), std::move(written)});
                });
        });
    } else {
        passage->there(
            [question = std::move(question),
             reply = from_afar<T>(std::move(reply), passage->home)](Overlay& found) mutable {
                const auto part = part_of<typename Form::On>(found);
                if (!part) return reply(std::unexpected(part.error()));
                question(**part, reply);
            });
    }
}

inline void Control::publish(const std::string& overlay, Publication wanted,
                             Reply<PublishReceipt> reply) {
    on(
        overlay,
        [event = std::move(wanted)](Overlay& target, Reply<PublishReceipt> published) mutable {
            target.publish(std::move(event), std::move(published));
        },
        std::move(reply));
}

inline void Control::read_key(const std::string& overlay, const std::string& key,
                              const std::string& elements_after, Reply<StateEntryView> reply) {
    on(
        overlay, [key, elements_after](OverlayMap& map) { return map.state(key, elements_after); },
        std::move(reply));
}

}  // namespace grapevine::control
