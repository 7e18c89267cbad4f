#include "render/handler.hpp"

#include <fmt/core.h>

#include "render/model.hpp"

namespace grapevine::render {
namespace {

/// For hosts that start together to see each other's entry.
constexpr Duration kEntryNotice = std::chrono::seconds(1);
/// The entry of a host that no longer has the handler ends by itself.
constexpr Duration kEntryLifetime = std::chrono::hours(1);

}  // namespace

Handler::Handler(Context& context, const HandlerSpec& spec, Feed& feed)
    : context_(context),
      spec_(spec),
      pace_(spec.timing, spec.topics.empty() && spec.query.empty() ? spec.reads : Selections()) {
    feed.want(spec.reads);
    if (spec.is_on_one_host) feed.want_keys(key(""));
}

std::string Handler::key(std::string_view name) const {
    return fmt::format("render/handlers/{}/{}", spec_.id, name);
}

void Handler::advance() {
    Moment& moment = context_.moment;
    if (auto result = job_ ? job_->result() : std::nullopt) take_result(*std::move(result));
    listen();
    context_.reports.watch_for_loop(moment, pace_, spec_.id);
    if (!context_.may_begin) return;
    if (spec_.is_on_one_host && moment.has_come(enter_at_)) {
        context_.reports.put(key("hosts/") + context_.view.self_id(), "", kEntryLifetime);
        enter_at_ = moment.now + kEntryLifetime / 2;
        moment.wake_at(enter_at_);
    }
    if (!context_.handling.contains(spec_.name)) look();
}

void Handler::run(std::list<Command> commands) {
    if (commands.empty()) {
        context_.moment.wake_at(context_.moment.now);
        return finish(std::string());
    }
    commands_ = std::move(commands);
    context_.handling.insert(spec_.name);
    start_next();
}

void Handler::start_next() {
    const Command& command = commands_.front();
    if (spec_.is_on_one_host) {
        context_.reports.put(key("running"), context_.view.self_id(), command.timeout);
    }
    System& system = context_.system;
    job_ = spec_.url.empty() ? system.run(command) : system.post(spec_.url, command);
    commands_.pop_front();
}

void Handler::take_result(Outcome<std::string> result) {
    job_.reset();
    if (result) {
        context_.system.inform(fmt::format("{}: the handler ran", spec_.id));
        context_.reports.clear(control::ConditionKind::handler_failing, spec_.id);
        pace_.note_success();
    } else {
        fail(result.error());
        // Serf repeats nothing, and its scripts rely on that.
        if (spec_.is_serf) result = std::string();
    }
    if (result && !commands_.empty()) return start_next();
    const Instant now = context_.moment.now;
    context_.handling.erase(spec_.name);
    pace_.note_run(now);
    if (!result) pace_.note_failure(now);
    finish(result);
    if (spec_.is_on_one_host) context_.reports.erase(key("running"));
    context_.moment.wake_at(now);
}

std::optional<json::object> Handler::lists() {
    json::object no_slots;
    auto found = lists_of(context_, spec_.reads, no_slots);
    is_held_ = !found && found.error().code == Refusal::Code::conflict;
    if (found) {
        context_.reports.clear(control::ConditionKind::handler_held, spec_.id);
        return *std::move(found);
    }
    const bool is_soon = found.error().code == Refusal::Code::busy;
    if (!is_soon)
        context_.reports.raise(control::ConditionKind::handler_held, spec_.id, found.error());
    const Instant again = context_.moment.now + (is_soon ? kModelRetry : back_off(1));
    pace_.clear();
    if (is_held_) pace_.note_done(fmt::format("{}: {}", spec_.id, found.error().message));
    pace_.look_at(again);
    context_.moment.wake_at(again);
    return std::nullopt;
}

Command Handler::command_for(std::string_view reason, json::object input) const {
    input["handler"] = spec_.name;
    input["reason"] = reason;
    input["self"] = context_.view.self();
    Command command = spec_.command;
    command.input = to_json(std::move(input)) + '\n';
    return command;
}

bool Handler::is_due() {
    return context_.moment.has_come(pace_.due(context_.view.self_id()));
}

void Handler::fail(const Refusal& why) {
    context_.reports.raise(control::ConditionKind::handler_failing, spec_.id, why);
}

std::string Handler::saved_name() const {
    return fmt::format("handler.{}", spec_.id);
}

void Handler::save(const json::value& state) {
    if (const auto saved = context_.system.save(saved_name(), state); !saved) fail(saved.error());
}

bool Handler::needs_stream() {
    if (const auto ended = stream_ ? stream_->result() : std::nullopt) {
        const std::string why = describe(ended->error());
        if (std::exchange(stream_failure_, why) != why) {
            context_.system.warn(fmt::format("{}: {}", spec_.id, why));
        }
        stream_.reset();
        open_at_ = context_.moment.now + back_off(1);
    }
    return !stream_ && context_.moment.has_come(open_at_);
}

int Handler::hosts_ahead() const {
    const View& view = context_.view;
    int count = 0;
    const std::string prefix = key("hosts/");
    const std::uint64_t own_score = hash_of(prefix + view.self_id());
    for (const json::value* row : view.rows(Kind::keys, prefix)) {
        const std::string entry = string_at(*row, "key");
        if (hash_of(entry) > own_score && view.is_alive(entry.substr(prefix.size()))) ++count;
    }
    return count;
}

bool Handler::is_ours(Instant since) {
    if (!spec_.is_on_one_host) return true;
    const View& view = context_.view;
    const std::string running = string_at(view.find(Kind::keys, key("running")), "value");
    if (running != view.self_id() && view.is_alive(running)) return false;
    since += hosts_ahead() * kNextHostDelay;
    const Instant entered_at = enter_at_ - kEntryLifetime / 2;
    return context_.moment.has_come(std::max(since, entered_at + kEntryNotice));
}

std::string Handler::done_anywhere() const {
    if (!spec_.is_on_one_host) return {};
    return string_at(context_.view.find(Kind::keys, key("done")), "value");
}

std::string Handler::lists_anywhere() const {
    return string_at(context_.view.find(Kind::keys, key("lists")), "value");
}

void Handler::announce_lists(const std::string& lists) {
    if (spec_.is_on_one_host) context_.reports.put(key("lists"), lists);
}

void Handler::announce_done(const std::string& done) {
    if (!spec_.is_on_one_host) return;
    context_.reports.put(key("done"), done);
    // Our next look must not find the value before this one.
    context_.view.put_key({{"key", key("done")}, {"value", done}});
}

}  // namespace grapevine::render
