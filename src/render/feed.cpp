#include "render/feed.hpp"

#include <fmt/core.h>

#include "render/limits.hpp"
#include "render/mutant.hpp"
#include "render/numbers.hpp"

namespace grapevine::render {
namespace {

constexpr Duration kDaemonYoung = std::chrono::seconds(10);
constexpr Duration kViewCalm = std::chrono::seconds(2);
/// An isolated host takes all others for dead within this time.
constexpr Duration kLossSpan = std::chrono::seconds(30);
/// The API takes so many services and prefixes for one stream. With more, we follow all.
constexpr std::size_t kStreamFilters = 32;
/// Both lists, with three letters for each byte, fit into the 8 KiB of a request line.
constexpr std::size_t kStreamFilterBytes = 1024;
/// So that a flood of changes leaves time for rendering.
constexpr std::size_t kItemsPerTurn = 1024;

Request page_of_keys(const std::string& prefix, const std::string& after) {
    // A hundred values of the largest size are still a moderate answer.
    Request request{"GET", "/state", "", {{"prefix", prefix}, {"limit", "100"}}};
    if (!after.empty()) request.query.emplace_back("after", after);
    return request;
}

}  // namespace

void Feed::want(const Selections& reads) {
    for (const Selection& read : reads) {
        if (read.kind == Kind::service) want_service(read.subject);
        if (read.choice) choices_.want(*read.choice);
        if (read.kind == Kind::keys) want_keys(read.subject);
        if (!read.numbers.empty()) want_keys(numbers_prefix(read.numbers));
        wants_only_choices_ &= read.choice && read.records.empty();
        wants_records_ |= !read.records.empty();
        context_.stopped.want(read.grace);
    }
    wants_problems_ |= reads_problems(reads);
}

void Feed::open() {
    Request request{"GET", "/events", "", {{"events", "0"}, {"members", "1"}}};
    if (wants_records_) request.query.emplace_back("records", "1");
    const auto add = [&](const char* key, const std::set<std::string>& values, const char* all) {
        std::size_t bytes = 0;
        for (const std::string& value : values) bytes += value.size();
        if (values.size() > kStreamFilters || bytes > kStreamFilterBytes) {
            return request.query.push_back({key, all});
        }
        for (const std::string& value : values) request.query.push_back({key, value});
    };
    add("service", services_, "*");
    add("state", prefixes_, "");
    // Only a stream that follows some keys gets `state_reload`.
    if (prefixes_.empty()) request.query.push_back({"state", "render/none"});
    request.renderer = renderer_;
    request.renderer_id = context_.options.reporter;
    // The daemon sends them again on the new stream.
    demands_.clear();
    stream_ = context_.system.follow(request);
    stage_ = Stage::opening;
}

void Feed::begin_reading() {
    expects_others_ |= context_.view.count(Kind::members) > 1;
    context_.stopped.note_reading(context_.view, context_.moment.now);
    context_.view = {};
    problems_ = {};
    choices_.reset();
    changed_keys_.clear();
    unread_ = {{"GET", ""}, {"GET", "/v1/info"}, {"GET", "/members"}};
    if (!services_.empty()) unread_.push_back({"GET", "/services"});
    for (const std::string& prefix : prefixes_) unread_.push_back(page_of_keys(prefix, ""));
    stage_ = Stage::reading;
}

void Feed::take_members(const json::array& members) {
    for (const json::value& member : members) {
        context_.view.put_member(member);
        if (value_at(member, "is_self") == true) {
            const std::chrono::milliseconds age(number_at(member, "status_age_ms"));
            young_until_ = std::max(young_until_, context_.moment.now + kDaemonYoung - age);
            is_confirmed_ = young_until_ <= context_.moment.now;
        }
        if (!wants_records_) continue;
        unread_.push_back({"GET", fmt::format("/members/{}", string_at(member, "id")), "record"});
    }
}

Outcome<void> Feed::take(const Request& request, const json::value& answer) {
    View& view = context_.view;
    if (request.path.empty()) {
        overlay_ = string_at(answer, "name");
        expects_others_ |= !items_at(answer, "seeds").empty();
        if (value_at(answer, "state") == "running") return {};
        return refuse(Refusal::Code::invalid,
                      fmt::format("the state of the overlay is '{}'", string_at(answer, "state")),
                      "see its other conditions; after 'leave', start the daemon again");
    }
    if (request.path == "/v1/info") {
        for (const json::value& condition : items_at(answer, "conditions")) {
            if (value_at(condition, "name") != "members_missing") continue;
            if (string_at(condition, "subject") != overlay_) continue;
            return refuse(Refusal::Code::invalid, string_at(condition, "text"),
                          string_at(condition, "cure"));
        }
    } else if (request.path == "/members") {
        take_members(items_at(answer, "members"));
    } else if (request.path == "/services" && request.name.empty()) {
        const std::uint64_t hash = hash_of(to_json(answer));
        const bool is_same = std::exchange(services_hash_, hash) == hash;
        is_confirmed_ |= std::exchange(is_second_reading_, false) && is_same;
        for (const json::value& service : items_at(answer, "services")) {
            const std::string name = string_at(service, "name");
            if (!services_.contains(name) && !services_.contains("*")) continue;
            // With `want` the daemon does not choose, and so pings nobody.
            unread_.push_back({"GET", "/services", name, {{"want", "1"}, {"wait_ms", "0"}}});
        }
    } else if (request.path == "/services") {
        for (const auto& instance : items_at(answer, "instances")) view.put_instance(instance);
        for (const auto& instance : items_at(answer, "missing")) view.put_instance(instance);
    } else if (request.path == "/state") {
        for (const json::value& entry : items_at(answer, "entries")) view.put_key(entry);
        const std::string next = string_at(answer, "next");
        if (!next.empty()) unread_.push_back(page_of_keys(request.query.front().second, next));
    } else {
        view.put_record(string_at(answer, "member"), items_at(answer, "items"));
    }
    return {};
}

Outcome<void> Feed::read() {
    if (reading_) {
        const auto result = reading_->result();
        if (!result) return {};
        reading_.reset();
        const Request& request = unread_.front();
        if (*result) {
            GV_TRY_VOID(take(request, json_or_null(**result)));
        } else {
            const bool has_no_record = request.path.starts_with("/members/") &&
                                       result->error().code == Refusal::Code::not_found;
            if (!has_no_record && !GV_NAIVE(use_partial_answers)) {
                return std::unexpected(result->error());
            }
        }
        unread_.pop_front();
    }
    if (unread_.empty()) {
        stage_ = Stage::settling;
        news_at_ = context_.moment.now;
    } else {
        reading_ = context_.system.ask(unread_.front());
    }
    return {};
}

Outcome<void> Feed::follow() {
    for (std::size_t count = 0; count < kItemsPerTurn; ++count) {
        const auto item = stream_->next();
        if (!item) return {};
        if (item->kind == "state_reload") young_until_ = context_.moment.now + kDaemonYoung;
        if (item->kind == "missed" || item->kind == "state_reload") {
            open();
            return {};
        }
        if (item->kind == "confirm") {
            if (demands_.size() < kDemandsMax) demands_.push_back(item->data);
            continue;
        }
        if (item->kind == "state") {
            const std::string key = string_at(item->data, "key");
            const auto is_prefix = [&](const std::string& each) { return key.starts_with(each); };
            if (std::ranges::none_of(prefixes_, is_prefix)) continue;
        }
        context_.view.apply(*item);
        if (item->kind == "ended" || !context_.view.is_alive(context_.view.self_id())) {
            return refuse(Refusal::Code::invalid, "the daemon has stopped, or has left the overlay",
                          "start it again");
        }
    }
    context_.moment.wake_at(context_.moment.now);
    return {};
}

Outcome<void> Feed::step() {
    if (stage_ == Stage::away) {
        if (!context_.moment.has_come(open_at_)) return {};
        open();
    }
    if (is_settled() && !is_confirmed_ && relies_on_daemon() &&
        context_.moment.has_come(young_until_))
        open();
    if (stage_ == Stage::opening && stream_->next()) begin_reading();
    if (stage_ == Stage::reading) GV_TRY_VOID(read());
    if (stage_ >= Stage::settling) GV_TRY_VOID(follow());
    if (const auto ended = stream_->result()) return std::unexpected(ended->error());
    if (stage_ == Stage::opening || context_.view.count(Kind::keys) <= kKeysReadMax) return {};
    return refuse(Refusal::Code::over_limit,
                  fmt::format("more than {} keys of the key-value store are read", kKeysReadMax),
                  "use longer prefixes");
}

std::vector<json::value> Feed::take_demands() {
    std::vector<json::value> due;
    if (!is_settled()) return due;
    for (json::value& demand : std::exchange(demands_, {})) {
        const bool is_early =
            choices_.is_behind(string_at(demand, "service"), number_at(demand, "index"));
        (is_early ? demands_ : due).push_back(std::move(demand));
    }
    return due;
}

bool Feed::misses_others() const {
    if (context_.view.count(Kind::members) > 1) return false;
    // Services are on the daemon's disk, members are not.
    for (const json::value* instance : context_.view.rows(Kind::service)) {
        if (value_at(*instance, "is_self") != true) return true;
    }
    return expects_others_;
}

/// A young daemon learns each key once. Further changes of it are the writes of a running program
/// or handler, with which the view would never be calm.
void Feed::note_news(const Change& change) {
    if (!change.record_key.empty()) return;
    if (change.kind == Kind::keys) {
        std::string key = string_at(change.after.is_null() ? change.before : change.after, "key");
        if (changed_keys_.contains(key)) return;
        if (changed_keys_.size() < kKeysReadMax) changed_keys_.insert(std::move(key));
    }
    news_at_ = context_.moment.now;
}

void Feed::settle() {
    Moment& moment = context_.moment;
    if (!is_confirmed_ && (!relies_on_daemon() || misses_others()) &&
        !GV_NAIVE(trust_a_new_daemon)) {
        const bool is_calm = !misses_others() && moment.has_come(news_at_ + kViewCalm);
        if (!is_calm && !moment.has_come(young_until_)) return;
        is_second_reading_ = !services_.empty();
        if (is_second_reading_) return open();
    }
    choices_.advance(context_);
    if (!choices_.is_read()) return;
    stage_ = Stage::settled;
    if (!is_confirmed_ && relies_on_daemon()) moment.wake_at(young_until_);
    if (wants_problems_) problems_.advance(context_);
    failure_.reset();
}

std::vector<Change> Feed::advance() {
    Moment& moment = context_.moment;
    // Hosts that died long before an isolation stay out during it.
    if (moment.now >= lost_at_ + kLossSpan && !context_.view.is_isolated())
        context_.view.forget_lost();
    const std::size_t lost_before = context_.view.lost_count();
    const bool was_settling = stage_ == Stage::settling;
    if (const auto stepped = step(); !stepped) {
        failure_ = stepped.error();
        context_.reports.raise(control::ConditionKind::render_waiting, "daemon", *failure_);
        stream_.reset();
        reading_.reset();
        choices_.reset();
        stage_ = Stage::away;
        is_second_reading_ = false;
        // Reading too much is expensive for the daemon.
        open_at_ = moment.now + back_off(failure_->code == Refusal::Code::over_limit ? 7 : 1);
        if (GV_NAIVE(give_up_on_the_daemon)) open_at_ = kNever;
        moment.wake_at(open_at_);
    }
    if (wants_problems_ && stage_ == Stage::settled) problems_.advance(context_);
    if (stage_ == Stage::settled) choices_.advance(context_);
    std::vector<Change> changes = context_.view.take_changes();
    context_.stopped.advance(context_.view, moment, changes);
    if (context_.view.lost_count() > lost_before) lost_at_ = moment.now;
    if (stage_ == Stage::settled) return changes;
    if (stage_ != Stage::settling) return {};
    // The daemon is back, and must not get a report that says to start it.
    context_.reports.clear(control::ConditionKind::render_waiting, "daemon");
    // The rows of the reading itself are no changes.
    if (was_settling) {
        for (const Change& change : changes) note_news(change);
    }
    settle();
    return {};
}

}  // namespace grapevine::render
