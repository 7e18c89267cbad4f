#include "render/reports.hpp"

#include <array>
#include <fmt/core.h>

#include "control/limits.hpp"
#include "control/reported_conditions.hpp"

namespace grapevine::render {
namespace {

/// The output of a command can be any bytes, and the API takes only short UTF-8.
std::string reportable(std::string_view text) {
    std::string kept(text.substr(0, control::kConditionTextBytesMax));
    for (char& letter : kept) {
        const auto byte = static_cast<unsigned char>(letter);
        if (byte < 0x20) letter = ' ';
        if (byte >= 0x7f) letter = '?';
    }
    return kept;
}

bool has_same_subject(const Request& one, const Request& other) {
    return one.name == other.name &&
           std::ranges::all_of(std::array{"topic", "service", "evicted"}, [&](const char* key) {
               return value_at(one.body, key) == value_at(other.body, key);
           });
}

}  // namespace

Reports::Reports(System& system, std::string reporter,
                 const std::map<std::string, Refusal>& bad_files)
    : system_(system), reporter_(std::move(reporter)) {
    for (const auto& [name, why] : bad_files)
        raise(control::ConditionKind::render_file_failing, reportable(name), why);
}

void Reports::put(const std::string& key, const std::string& value, Duration lifetime) {
    json::object body{{"value", value}};
    if (lifetime > Duration::zero()) body["ttl_ms"] = lifetime / std::chrono::milliseconds(1);
    send({"PUT", "/state", key, {}, std::move(body)});
}

void Reports::erase(const std::string& key) {
    send({"DELETE", "/state", key});
}

void Reports::confirm(const json::value& demand, std::string_view refusal) {
    json::object body;
    for (const char* key : {"service", "reader", "index"}) body[key] = value_at(demand, key);
    if (const json::value& host = value_at(demand, "evicted"); !host.is_null())
        body["evicted"] = host;
    if (!refusal.empty()) body["refusal"] = reportable(refusal.substr(0, kServiceValueBytesMax));
    send({"POST", "/applied", "", {}, std::move(body)});
}

void Reports::announce(const std::string& topic, const json::value& self, std::string_view action,
                       std::string_view cause) {
    const std::string payload = to_json({{"host", string_at(self, "name")},
                                         {"action", reportable(action)},
                                         {"cause", reportable(cause)}});
    send({"POST", "/events", "", {}, {{"topic", topic}, {"payload", payload}}});
}

void Reports::send(Request request) {
    waiting_.remove_if([&](const Request& other) { return has_same_subject(other, request); });
    waiting_.push_back(std::move(request));
}

void Reports::raise(control::ConditionKind kind, const std::string& subject, const Refusal& why) {
    Refusal& known = conditions_[{kind, subject}];
    if (known == why) return;
    known = why;
    system_.warn(fmt::format("{} ({}): {}", rule_of(kind).name, subject, describe(why)));
    report_at_ = {};
}

void Reports::clear(control::ConditionKind kind, const std::string& subject) {
    if (conditions_.empty() || conditions_.erase({kind, subject}) == 0) return;
    system_.inform(fmt::format("{} ({}) has ended", rule_of(kind).name, subject));
    report_at_ = {};
}

void Reports::watch_for_loop(Moment& moment, const Pace& pace, const std::string& subject) {
    if (moment.has_come(pace.loops_until()))
        return clear(control::ConditionKind::render_loop, subject);
    raise(control::ConditionKind::render_loop, subject,
          {.message = "it runs again and again, and is slowed down",
           .cure = "see whether its command writes the keys or records that it reads"});
}

void Reports::send_conditions() {
    json::array list;
    for (const auto& [key, why] : conditions_) {
        if (list.size() == control::kReportedConditionsMax) break;
        list.push_back(json::object{{"name", rule_of(key.first).name},
                                    {"subject", key.second},
                                    {"text", reportable(why.message)},
                                    {"cure", reportable(why.cure)}});
    }
    send({"PUT", "/conditions", "", {}, {{"reporter", reporter_}, {"conditions", list}}});
}

void Reports::finish(Moment& moment, const Outcome<std::string>& result) {
    job_.reset();
    if (result || (sent_.method == "DELETE" && result.error().code == Refusal::Code::not_found)) {
        is_failing_ = false;
        return;
    }
    if (!std::exchange(is_failing_, true)) {
        system_.warn(fmt::format("cannot write {}/{}: {}", sent_.path, sent_.name,
                                 describe(result.error())));
    }
    // Conditions are sent again anyway while they hold, and end by themselves.
    if (sent_.path == "/conditions" || sent_.path == "/events") return;
    retry_at_ = moment.now + back_off(1);
    for (const Request& later : waiting_) {
        if (has_same_subject(later, sent_)) return;
    }
    waiting_.push_back(std::move(sent_));
}

void Reports::advance(Moment& moment) {
    if (!reporter_.empty() && moment.has_come(report_at_)) {
        send_conditions();
        report_at_ = conditions_.empty() ? kNever : moment.now + control::kReportLifetime / 3;
        moment.wake_at(report_at_);
    }
    if (job_) {
        const auto result = job_->result();
        if (!result) return;
        finish(moment, *result);
    }
    if (waiting_.empty() || !moment.has_come(retry_at_)) return;
    sent_ = std::move(waiting_.front());
    waiting_.pop_front();
    job_ = system_.ask(sent_);
}

}  // namespace grapevine::render
