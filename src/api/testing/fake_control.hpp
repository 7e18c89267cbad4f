#pragma once

#include <any>
#include <cassert>
#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "api/testing/fake_log.hpp"
#include "api/testing/fake_services.hpp"
#include "base/bytes.hpp"
#include "control/control.hpp"

// A stand-in for the daemon, for the tests of the API and its fuzz target: it has one overlay "a".
namespace grapevine::api::testing {

// What was asked, where it has no type in control/.
struct AskedMember {
    std::string member;
};
struct AskedRoundTrip {
    std::string from;
    std::string to;
};
struct AskedReachability {
    std::chrono::milliseconds age_max;
};
struct AskedRecord {
    std::string key;
    std::string value;
};
struct AskedInvitation {
    std::vector<std::string> seeds;
};
struct AskedAnswer {
    std::string id;
    Bytes payload;
};

/// Answers every question about an overlay with two members, and remembers it.
class FakeOverlay : public control::Overlay,
                    public control::NativeOverlay,
                    public control::OverlayMap,
                    public control::OverlayQueries,
                    public control::OverlayAdmin,
                    public control::OverlayGroups,
                    public control::OverlayJobs {
public:
    explicit FakeOverlay(std::vector<std::any>& asked) : asked_(asked) {}

    control::NativeOverlay* native() override { return this; }
    control::OverlayMap& map() override { return *this; }
    control::OverlayQueries& queries() override { return *this; }
    control::OverlayAdmin& admin() override { return *this; }
    control::OverlayGroups& groups() override { return *this; }
    control::OverlayJobs& jobs() override { return *this; }

    Outcome<void> put_worker(std::uint64_t /*worker*/, const control::WorkerSpec& spec,
                             control::JobTaker take) override {
        asked_.emplace_back(spec);
        take_jobs = std::move(take);
        return {};
    }
    Outcome<void> answer_jobs(std::uint64_t /*worker*/,
                              const control::JobAnswers& answers) override {
        asked_.emplace_back(answers);
        return {};
    }
    void end_worker(std::uint64_t /*worker*/, control::WorkerEnd end) override {
        asked_.emplace_back(end);
    }
    std::vector<control::GroupView> list_groups() const override {
        return {{.name = "mailers", .topic = "order.*", .hosts = {{MemberId(0xbb), "beta", 1, 4}}}};
    }
    Outcome<control::GroupView> declare_group(const std::string& /*name*/,
                                              const control::GroupDeclaration& wanted) override {
        asked_.emplace_back(wanted);
        return list_groups().front();
    }
    Outcome<std::vector<control::GroupView>> retire_groups(
        const std::string& /*name*/, const std::optional<std::string>& /*topic*/) override {
        return list_groups();
    }
    control::JobTaker take_jobs;

    Outcome<std::vector<std::string>> patterns_of(const std::string& /*name*/) const override {
        return std::vector<std::string>{"order.*"};
    }
    Outcome<control::JobList> list_jobs(const std::string& name,
                                        const control::JobFilter& filter) override {
        asked_.emplace_back(filter);
        return control::JobList{{*show_job(name, {"00000000000000bb", 1, 7})}, 1, 0};
    }
    Outcome<control::JobView> show_job(const std::string& /*name*/,
                                       const control::EventId& id) override {
        return control::JobView{.id = id,
                                .state = control::JobState::parked,
                                .attempts = 5,
                                .failure = {{"no such file", "beta", 900}},
                                .age_ms = 16'000,
                                .topic = "order.new",
                                .payload = "4711",
                                .payload_bytes = 4};
    }
    Outcome<std::uint64_t> retry_jobs(const std::string& /*name*/,
                                      const control::JobSelection& jobs) override {
        asked_.emplace_back(jobs);
        return jobs.ids.size();
    }
    void delete_jobs(const std::string& name, const control::JobSelection& jobs,
                     control::Reply<std::uint64_t> reply) override {
        reply(retry_jobs(name, jobs));
    }

    control::OverlayView view() const override { return overlay("a"); }
    std::vector<control::MemberView> members() const override {
        return {member_of(MemberId(0xcc), "gamma", control::MemberStatus::dead),
                member_of(MemberId(0xbb), "beta", control::MemberStatus::alive),
                near(member_of(MemberId(0xaa), "alpha", control::MemberStatus::alive))};
    }
    Outcome<control::MemberView> member(const std::string& member) const override {
        asked_.emplace_back(AskedMember{member});
        return member_of(MemberId(0xbb), "beta", control::MemberStatus::alive);
    }
    void publish(control::Publication wanted,
                 control::Reply<control::PublishReceipt> reply) override {
        std::visit([this](auto& each) { asked_.emplace_back(std::move(each)); }, wanted);
        reply(control::PublishReceipt{"00000000000000aa", 3, 9});
    }
    Outcome<control::gossiperl::StatisticsView> statistics(const std::string&) const override {
        return std::unexpected(Refusal{});
    }

    Outcome<control::RecordView> record(const std::string&) const override {
        control::RecordView record;
        record.member = MemberId(0xaa);
        record.version = 7;
        record.items = {{"color", record_value, 7}};
        return record;
    }
    Outcome<control::KeyValue> set_record(const std::string& key,
                                          const std::string& value) override {
        asked_.emplace_back(AskedRecord{key, value});
        return control::KeyValue{key, value, 8};
    }
    Outcome<void> erase_record(const std::string&) override { return {}; }
    Outcome<void> forget(const std::string&) override { return {}; }
    Outcome<void> join(const std::vector<std::string>&) override { return {}; }
    void round_trip(const std::string& from, const std::string& to,
                    control::Reply<control::RoundTripView> reply) override {
        asked_.emplace_back(AskedRoundTrip{from, to});
        control::RoundTripView view{MemberId(0xbb), MemberId(0xaa), "beta", "alpha"};
        view.estimated_us = 1200;
        view.error_percent = 25;
        view.measured_us = 1100;
        view.measured_age_ms = 700;
        view.unknown = {};
        reply(view);
    }
    void reachability(std::chrono::milliseconds age_max,
                      control::Reply<control::ReachabilityView> reply) override {
        asked_.emplace_back(AskedReachability{age_max});
        control::ReachabilityView view;
        view.members.push_back(
            {MemberId(0xaa), "alpha", control::MemberStatus::alive, true, ".<", {{}, 1200}});
        view.members.push_back({MemberId(0xbb), "beta", control::MemberStatus::suspect});
        view.troubles.push_back({"one_way", MemberId(0xaa), "alpha", MemberId(0xbb), "beta",
                                 "nothing gets from alpha to beta"});
        reply(view);
    }
    Outcome<control::TopologyView> topology() const override {
        control::TopologyView view;
        view.members = {{"00000000000000aa", "a", 10, -20}, {"00000000000000bb", "", {}, {}}};
        view.links = {{0, 1}};
        return view;
    }
    void trace(const control::TraceEvent& what, control::Reply<control::TraceView> reply) override {
        asked_.emplace_back(what);
        control::TraceView view;
        view.event = what.event;
        control::TraceView::Node publisher;
        publisher.member = {"00000000000000aa", "alpha"};
        publisher.repair = "none";
        publisher.clock = "agreed";
        publisher.learned_at_us = 1'700'000'000'000'000;
        publisher.after_us = 0;
        control::TraceView::Node other = publisher;
        other.member = {"00000000000000bb", "beta"};
        other.from = "00000000000000aa";
        other.hops = 1;
        other.hop_us = 400;
        other.round_trip_us = 300;
        view.nodes = {publisher, other};
        view.silent = {{"00000000000000cc", "gamma"}};
        reply(view);
    }
    void estimate(const control::Estimate& what,
                  control::Reply<control::EstimateView> reply) override {
        reply(control::EstimateView{what.of, what.key, "push-pull", 2.5, 0.01, 27, 2, 900});
    }

    Outcome<control::StateEntryView> state(const std::string&, const std::string&) override {
        control::StateEntryView entry;
        entry.key = "color";
        entry.type = control::StateType::value;
        entry.version = Stamp(0x018bcfe568000001);
        entry.value = "red";
        entry.writer = MemberId(0xaa);
        return entry;
    }
    void list_state(const control::ListState& wanted,
                    control::Reply<control::StatePage> reply) override {
        if (wanted.after == "color") return reply(control::StatePage());
        reply(control::StatePage{{*state("", "")}, "color"});
    }
    Outcome<control::StateEntryView> put_state(const control::PutState&) override {
        return state("", "");
    }
    void load_state(control::LoadState, control::Reply<void> reply) override { reply({}); }
    Outcome<void> erase_state(const std::string&, std::optional<Stamp>) override { return {}; }
    Outcome<control::StateEntryView> count_state(const control::CountState&) override {
        return state("", "");
    }
    Outcome<control::KeyHistoryView> key_history(const std::string& key) override {
        return control::KeyHistoryView{key, {{.at_ms = 5000, .value = "red", .host = "beta"}}};
    }
    std::vector<control::HistoryEntry> key_changes(const control::HistoryQuestion&) override {
        return {};
    }
    void await_disk(control::Reply<void> reply) override { reply({}); }
    void change_state_set(control::ChangeStateSet,
                          control::Reply<control::StateEntryView> reply) override {
        reply(state("", ""));
    }

    control::KeysView keys() const override {
        control::KeysView view;
        view.epoch = 2;
        view.stage = "use";
        view.is_complete = false;
        view.sealing = 2;
        view.held = {2, 1};
        view.is_driving = true;
        view.overruled = {7};
        view.members.push_back({MemberId(0xbb),
                                "beta",
                                control::MemberStatus::alive,
                                1200,
                                "behind",
                                {1, 2},
                                std::uint8_t{1}});
        view.members.push_back({MemberId(0xcc), "", std::nullopt, 0, "silent", {}, {}});
        return view;
    }
    Outcome<control::Decided<control::KeysView>> rotate_keys(
        const control::RotateKeys& what) override {
        asked_.emplace_back(what);
        if (!what.without.empty() && what.without.front() == "nobody") {
            return refuse(Refusal::Code::not_found, "no such member", "name another", "without");
        }
        return keys();
    }
    std::vector<control::WipeView> wipes() const override {
        return {{"records", 3, 1'700'000'000'000}};
    }
    Outcome<control::Decided<control::WipeView>> wipe(const control::Wipe& what) override {
        asked_.emplace_back(what);
        if (what.by.signatures.empty()) return control::ToSign{"D", "B"};
        return control::WipeView{what.part, 3, 1'700'000'000'000};
    }
    std::vector<control::DecisionView> decisions() const override {
        return {{control::DecisionKind::wipe, "records", 3, "P", true}};
    }
    Outcome<control::Decided<std::vector<control::DecisionView>>> adopt(
        const control::AdoptDecision& /*what*/) override {
        return decisions();
    }
    control::AdmissionView admission() const override {
        control::AdmissionView view;
        view.roles = {{"web", {"web*"}}};
        view.hosts = {{MemberId(7), "a", "K", "alive", "web"}};
        view.invitations = {{.id = "I", .role = "web", .names = "*", .sponsors = {{MemberId(7)}}}};
        return view;
    }
    Outcome<void> take_invitation(const std::string& /*ticket*/) override { return {}; }
    control::EvictionHolders eviction_holders() const override { return {2, {"b"}}; }
    Outcome<control::Rulings> draft_rulings(const control::AdmissionOrder& order) const override {
        return control::Rulings{order.targets};
    }
    Outcome<void> take_rulings(const control::Rulings& /*what*/) override { return {}; }
    control::RolloutView rollout() const override {
        control::RolloutView view;
        view.epoch = 3;
        view.stage = "canary";
        view.running = 2;
        view.canary_permille = 100;
        view.health_interval_ms = 10'000;
        view.settings = {{"retention_age", "", "10m"}};
        control::RolloutView::Member beta;
        beta.id = MemberId(0xbb);
        beta.name = "beta";
        beta.status = control::MemberStatus::alive;
        beta.is_canary = true;
        beta.health = "well";
        beta.reason = "none";
        beta.running = 3;
        beta.intervals = 1;
        control::RolloutView::Member gamma = beta;
        gamma.id = MemberId(0xcc);
        gamma.name = "gamma";
        gamma.is_canary = false;
        gamma.health = "silent";
        gamma.running.reset();
        view.members = {beta, gamma};
        return view;
    }
    Outcome<control::Decided<control::RolloutView>> propose_rollout(
        const control::ProposeRollout& what) override {
        asked_.emplace_back(what);
        return rollout();
    }
    Outcome<control::RolloutView> return_rollout() override { return rollout(); }
    control::SummaryView summary() const override {
        control::SummaryView view;
        view.is_on = true;
        control::SummaryView::Row row;
        row.name = "eu";
        row.members = 40;
        row.age_ms = 700;
        row.representatives = {"00000000000000bb"};
        row.attributes = {{"load", "21.5"}};
        row.is_own = true;
        view.levels = {{"region", "", true, {row}}};
        view.statements = {{"load", "select sum(record_number('load')) as load from members", 2,
                            1'700'000'000'000, "running", ""}};
        view.values = {{"load", "0.5"}};
        return view;
    }
    void set_summary(const control::SetSummary&,
                     control::Reply<control::Decided<control::SummaryView>> reply) override {
        reply(summary());
    }
    Outcome<control::SummaryView> set_zone_value(const std::string&,
                                                 const std::optional<std::string>&) override {
        return summary();
    }

    std::string record_value = "blue";

    static control::MemberView member_of(MemberId id, std::string name,
                                         control::MemberStatus status) {
        control::MemberView view;
        view.id = id;
        view.name = std::move(name);
        view.status = status;
        view.incarnation = 4;
        view.addresses = {Endpoint::v4(10, 0, 0, 1, 9471)};
        view.labels = {{"rack", "r1"}};
        view.status_age_ms = 1200;
        view.path = control::MemberPath::both;
        return view;
    }
    /// The only one of which a round trip is known.
    static control::MemberView near(control::MemberView view) {
        view.rtt_us = 300;
        view.is_rtt_measured = true;
        return view;
    }
    static control::OverlayView overlay(std::string name) {
        control::OverlayView view;
        view.name = std::move(name);
        view.id = MemberId(0xaa);
        view.member_name = "alpha";
        view.bind = "127.0.0.1:9471";
        view.advertise = {"127.0.0.1:9471"};
        view.seeds = {"10.0.0.2:9471"};
        view.key_ids = {1, 2};
        view.profile = "lan";
        view.detector = "rings";
        view.dissemination = "tree";
        view.cipher = "chacha20-poly1305";
        view.labels = {{"rack", "r1"}};
        view.origin = "api";
        view.state = "running";
        view.view_fingerprint = "0123456789abcdef";
        view.members_alive = 2;
        view.counters = {{"pings_sent", 12}};
        return view;
    }

private:
    std::vector<std::any>& asked_;
};

/// A daemon whose answers can be refused, or held back until `answer_next`.
class FakeControl : public control::Control {
public:
    control::InfoView info() const override {
        control::InfoView info{.version = "0.1.0", .node_name = "alpha", .overlays = 1};
        info.state_folder = "/var/lib/grapevine";
        info.is_ready = is_ready;
        info.readiness = readiness;
        info.conditions = conditions;
        return info;
    }
    Outcome<void> check_view(const std::string& /*overlay*/) override { return view_check; }
    Outcome<void> report_conditions(const std::string& overlay, const std::string& /*reporter*/,
                                    std::vector<control::Condition> /*conditions*/) override {
        GV_TRY_VOID(reach(overlay));
        return {};
    }
    void reload(control::Reply<control::ReloadView> reply) override {
        give(std::move(reply),
             control::ReloadView{{{.message = "web.toml: prot: unknown key", .cure = "write port"}},
                                 {"workers"}});
    }
    void metrics(control::Reply<std::string> reply) override {
        give(std::move(reply), std::string("grapevine_members 2\n"));
    }
    void list_overlays(control::Reply<std::vector<control::OverlayView>> reply) override {
        give(std::move(reply), std::vector{FakeOverlay::overlay("b"), FakeOverlay::overlay("a")});
    }
    void show_overlay(const std::string& overlay,
                      control::Reply<control::OverlayView> reply) override {
        give_on(overlay, std::move(reply), FakeOverlay::overlay("a"));
    }
    void create_overlay(control::OverlaySpec spec,
                        control::Reply<control::OverlayView> reply) override {
        const std::string name = spec.name;
        asked.emplace_back(std::move(spec));
        give(std::move(reply), FakeOverlay::overlay(name));
    }
    void change_overlay(control::OverlaySpec spec,
                        control::Reply<control::OverlayView> reply) override {
        const std::string name = spec.name;
        asked.emplace_back(std::move(spec));
        give_on(name, std::move(reply), FakeOverlay::overlay("a"));
    }
    void remove_overlay(const std::string& overlay, control::Reply<void> reply) override {
        give_on(overlay, std::move(reply), {});
    }
    void leave_overlay(const std::string& overlay, control::Reply<void> reply) override {
        give_on(overlay, std::move(reply), {});
    }
    void leave_for_good(const std::string& overlay, control::Reply<void> reply) override {
        give_on(overlay, std::move(reply), {});
    }
    void rejoin_overlay(const std::string& overlay, control::Reply<void> reply) override {
        give_on(overlay, std::move(reply), {});
    }
    void add_seeds(const std::string& overlay, const std::vector<std::string>&,
                   control::Reply<void> reply) override {
        give_on(overlay, std::move(reply), {});
    }
    void join(const std::string&, control::Reply<control::OverlayView> reply) override {
        give(std::move(reply), FakeOverlay::overlay("a"));
    }
    void invite(const std::string& overlay, std::vector<std::string> seeds,
                control::Reply<std::string> reply) override {
        asked.emplace_back(AskedInvitation{std::move(seeds)});
        give_on(overlay, std::move(reply), std::string("gvi_invitation"));
    }
    /// Only the old REST API asks for these; its tests have a stand-in that answers.
    void create_gossiperl(const std::string&, control::gossiperl::Settings,
                          control::Reply<void>) override {
        assert(false);
    }
    void change_gossiperl(const std::string&, control::gossiperl::Settings,
                          control::Reply<void>) override {
        assert(false);
    }
    std::shared_ptr<control::Log> log(const std::string& overlay) override {
        return overlay == "a" ? current_log : nullptr;
    }
    Outcome<std::shared_ptr<control::Aggregates>> aggregates(const std::string& overlay) override {
        asked.emplace_back();
        if (refusal || overlay != "a") return std::unexpected(refusal.value_or(no_overlay()));
        return current_aggregates;
    }
    Outcome<std::shared_ptr<control::Services>> services(const std::string& overlay) override {
        asked.emplace_back();
        if (refusal || overlay != "a") return std::unexpected(refusal.value_or(no_overlay()));
        return current_services;
    }
    void run_sql(const std::string& overlay, control::Statement statement,
                 control::Reply<control::TableView> reply) override {
        asked.emplace_back(std::move(statement));
        control::TableView view{{"name", "n"},
                                {{"alpha", std::int64_t{3}}, {std::monostate(), 2.5}}};
        view.is_truncated = true;
        view.cut = "only the first 2 rows";
        view.age_ms = 1;
        view.oldest_ms = 900;
        give_on(overlay, std::move(reply), std::move(view));
    }
    control::Lab* lab() override { return &current_lab; }
    /// One answer and the end, unless answers are held.
    std::shared_ptr<void> query(const std::string& overlay, control::AskQuery wanted,
                                control::QueryTaker take) override {
        queries.push_back(wanted);
        if (refusal || overlay != "a") {
            take(std::unexpected(refusal.value_or(no_overlay())));
            return nullptr;
        }
        auto handle = std::shared_ptr<void>(nullptr, [this](void*) { ++queries_ended; });
        if (is_holding) {
            query_takers.push_back(std::move(take));
            return handle;
        }
        take(query_answer());
        take(query_end());
        return handle;
    }
    Outcome<std::shared_ptr<void>> serve(const std::string& overlay, const std::string& name,
                                         control::CallTaker take) override {
        if (refusal || overlay != "a") return std::unexpected(refusal.value_or(no_overlay()));
        served.push_back(name);
        server = std::move(take);
        return std::shared_ptr<void>(nullptr, [this](void*) { ++servers_ended; });
    }
    static control::QueryItem query_answer() {
        return control::QueryAnswer{{"00000000000000bb", "beta"}, {'4', '2'}, 900, 800};
    }
    static control::QueryItem query_end() {
        control::QueryEnd end;
        end.answered = {{"00000000000000bb", "beta"}};
        end.missing = {{{"00000000000000cc", "gamma"}, "silent"}};
        end.not_expected = {{{"00000000000000aa", "alpha"}, "not_served"}};
        end.took_us = 2'000'000;
        return end;
    }
    Outcome<void> answer_query(const std::string& overlay, const std::string& id,
                               Bytes payload) override {
        asked.emplace_back(AskedAnswer{id, std::move(payload)});
        if (refusal || overlay != "a") return std::unexpected(refusal.value_or(no_overlay()));
        return {};
    }

    /// The last question of this type; null if there was none.
    template <typename T>
    const T* find() const {
        for (auto each = asked.rbegin(); each != asked.rend(); ++each) {
            if (const T* const found = std::any_cast<T>(&*each)) return found;
        }
        return nullptr;
    }
    template <typename T>
    const T& last() const {
        assert(find<T>() != nullptr);
        return *find<T>();
    }
    void answer_next() {
        const auto answer = std::move(held.front());
        held.erase(held.begin());
        answer();
    }

    std::vector<std::any> asked;     ///< Every question, also those without a type.
    std::optional<Refusal> refusal;  ///< Given to every question when set.
    bool is_holding = false;         ///< Keeps answers until `answer_next`.
    std::vector<std::function<void()>> held;
    std::vector<control::AskQuery> queries;
    std::vector<control::QueryTaker> query_takers;  ///< Of queries that are held.
    std::size_t queries_ended = 0;
    std::vector<std::string> served;
    control::CallTaker server;
    std::size_t servers_ended = 0;
    bool is_ready = true;
    std::vector<control::OverlayReadiness> readiness{{"a"}};
    std::vector<control::Condition> conditions;
    Outcome<void> view_check;
    FakeOverlay current_overlay{asked};
    std::shared_ptr<FakeLog> current_log = std::make_shared<FakeLog>("life1");
    std::shared_ptr<FakeAggregates> current_aggregates = std::make_shared<FakeAggregates>();
    std::shared_ptr<FakeServices> current_services = std::make_shared<FakeServices>();
    FakeLab current_lab;

protected:
    static Refusal no_overlay() {
        return {Refusal::Code::not_found, "there is no such overlay", "create it", "overlay"};
    }
    void later(std::function<void()> answer) {
        if (is_holding) return held.push_back(std::move(answer));
        answer();
    }
    template <typename T>
    void give(control::Reply<T> reply, std::type_identity_t<Outcome<T>> answer) {
        asked.emplace_back();
        if (refusal) answer = std::unexpected(*refusal);
        later([reply = std::move(reply), answer = std::move(answer)] { reply(answer); });
    }
    template <typename T>
    void give_on(const std::string& overlay, control::Reply<T> reply,
                 std::type_identity_t<Outcome<T>> answer) {
        if (overlay != "a") answer = std::unexpected(no_overlay());
        give(std::move(reply), std::move(answer));
    }
    Outcome<Passage> reach(const std::string& name) override {
        asked.emplace_back();
        if (refusal || name != "a") return std::unexpected(refusal.value_or(no_overlay()));
        return Passage{
            [this](auto visit) { visit(current_overlay); },
            [this](std::move_only_function<void()> task) {
                later([task = std::make_shared<decltype(task)>(std::move(task))] { (*task)(); });
            }};
    }
};

}  // namespace grapevine::api::testing
