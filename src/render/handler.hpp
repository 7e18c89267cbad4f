#pragma once

#include <list>
#include <memory>

#include "render/feed.hpp"

namespace grapevine::render {

/// Runs a command or an HTTP call when something happens, one at a time. What is done is saved
/// after the run, so a crash repeats a run and loses none.
///
/// With `is_on_one_host`, the hosts that have the handler enter themselves into the shared map and
/// form a line by rendezvous hashing. The first runs at once, each further one 10 seconds later,
/// unless the map says by then that the work is done or under way.
class Handler {
public:
    virtual ~Handler() = default;

    /// The view has become settled.
    virtual void note_view() {}
    virtual void note(const Change& /*change*/) {}
    void advance();
    /// Null unless it runs when this service changes.
    [[nodiscard]] virtual Pace* pace_for(const std::string& /*service*/) { return nullptr; }
    [[nodiscard]] bool is_busy() const { return job_ != nullptr; }

protected:
    static constexpr Duration kNextHostDelay = std::chrono::seconds(10);

    Handler(Context& context, const HandlerSpec& spec, Feed& feed);

    /// Takes the news of streams. Also called during a run.
    virtual void listen() {}
    /// Calls `run` if something is due.
    virtual void look() = 0;
    /// With the output of the last command of a run, or with the first failure.
    virtual void finish(const Outcome<std::string>& result) = 0;

    void run(std::list<Command> commands);
    /// The lists that it reads. If they cannot be made now, `pace_` gets a later attempt.
    std::optional<json::object> lists();
    /// The command, with `input` and the fields that all inputs have.
    [[nodiscard]] Command command_for(std::string_view reason, json::object input) const;
    /// The last call of `lists` found one too short or too long.
    [[nodiscard]] bool is_held() const { return is_held_; }
    [[nodiscard]] bool is_due();
    void fail(const Refusal& why);
    [[nodiscard]] std::string saved_name() const;
    void save(const json::value& state);
    /// Closes `stream_` when it has ended. True if it is time to open one.
    [[nodiscard]] bool needs_stream();

    /// The key of the shared map under which the hosts of this handler keep `name`.
    [[nodiscard]] std::string key(std::string_view name) const;
    /// The living hosts that come before this one.
    [[nodiscard]] int hosts_ahead() const;
    /// Whether this host does work that has waited `since`.
    bool is_ours(Instant since);
    /// What the host that ran last has done; empty if each host runs for itself.
    [[nodiscard]] std::string done_anywhere() const;
    void announce_done(const std::string& done);
    /// The lists of that run, if its host has shared them.
    [[nodiscard]] std::string lists_anywhere() const;
    void announce_lists(const std::string& lists);

    Context& context_;
    const HandlerSpec& spec_;
    Pace pace_;
    std::unique_ptr<Job> stream_;

private:
    void start_next();
    void take_result(Outcome<std::string> result);

    std::list<Command> commands_;
    std::unique_ptr<Job> job_;
    Instant open_at_{};
    Instant enter_at_{};
    std::string stream_failure_;
    bool is_held_ = false;
};

/// `saved`: from `System::load`.
using MakeHandler = std::unique_ptr<Handler>(Context& context, const HandlerSpec& spec, Feed& feed,
                                             const json::value& saved);
MakeHandler make_change_handler, make_event_handler, make_query_handler;

}  // namespace grapevine::render
