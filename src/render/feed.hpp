#pragma once

#include <list>
#include <set>
#include <string>

#include "render/choices/choice_feed.hpp"
#include "render/context.hpp"
#include "render/problems/problem_feed.hpp"

namespace grapevine::render {

/// Keeps the view equal to what the daemon knows. It opens the event stream, reads all lists, and
/// then applies the stream. After any error it begins again, without end.
///
/// A daemon that has just started knows only a part of its overlay. For its first 10 seconds the
/// view is settled only after 2 seconds without news, and not while the daemon is alone and has a
/// reason to expect others. The same holds after it has copied the shared map. In both cases it
/// loads services without items in the stream, so they are read until two readings agree.
///
/// The daemon itself holds back chosen lists until it knows them. If nothing else is read, the view
/// is settled at once, and is read again after those 10 seconds.
class Feed {
public:
    explicit Feed(Context& context) : context_(context) {}

    /// Before the first `advance`.
    void want(const Selections& reads);
    void want_service(const std::string& name) { services_.insert(name); }
    void want_keys(const std::string& prefix) { prefixes_.insert(prefix); }

    /// The daemon names us so to those who wait for the readers of a service.
    void read_as(std::string renderer) { renderer_ = std::move(renderer); }

    /// Returns the changes of a settled view. All of it may have changed when it becomes settled.
    std::vector<Change> advance();
    /// The data of the events `confirm`, once the view is settled and has all changes before them.
    [[nodiscard]] std::vector<json::value> take_demands();
    [[nodiscard]] bool is_settled() const { return stage_ == Stage::settled; }
    /// Why there is no view; empty if the last attempt has not failed.
    [[nodiscard]] const std::optional<Refusal>& failure() const { return failure_; }

private:
    enum class Stage : std::uint8_t { away, opening, reading, settling, settled };

    void open();
    void begin_reading();
    Outcome<void> step();
    Outcome<void> read();
    Outcome<void> take(const Request& request, const json::value& answer);
    void take_members(const json::array& members);
    Outcome<void> follow();
    void note_news(const Change& change);
    void settle();
    [[nodiscard]] bool misses_others() const;
    [[nodiscard]] bool relies_on_daemon() const { return wants_only_choices_ && prefixes_.empty(); }

    Context& context_;
    std::set<std::string> services_;
    std::set<std::string> prefixes_;
    bool wants_only_choices_ = true;
    bool wants_records_ = false;
    bool wants_problems_ = false;
    ProblemFeed problems_;
    ChoiceFeed choices_;
    std::string renderer_;
    std::vector<json::value> demands_;

    Stage stage_ = Stage::away;
    Instant open_at_{};
    std::unique_ptr<Job> stream_;
    std::list<Request> unread_;
    std::unique_ptr<Job> reading_;  ///< The first of `unread_`.
    std::optional<Refusal> failure_;
    std::string overlay_;
    bool expects_others_ = false;
    Instant young_until_{};
    Instant lost_at_{};  ///< When the view last lost an instance with its host.
    Instant news_at_{};
    /// Since the reading, until the view has settled. Beyond kKeysReadMax, each change is news.
    std::set<std::string> changed_keys_;
    std::uint64_t services_hash_ = 0;  ///< Of the last reading; it covers their indexes.
    bool is_second_reading_ = false;
    bool is_confirmed_ = false;
};

}  // namespace grapevine::render
