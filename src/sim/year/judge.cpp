#include "sim/year/judge.hpp"

namespace grapevine::sim::year {

using namespace std::chrono_literals;

Judge::Judge(std::uint64_t seed, Admission admission) : fleet(seed) {
    if (admission == Admission::enforced) fleet.require_admission();
    fleet.tell = [this](const std::string& text) { card.note(text); };
    fleet.on_scrap = [this](HostIndex host) { writers.scrapped(host); };
    fleet.on_step = [this] {
        callers.step();
        pager.step();
        if (fleet.world().now() < write_at_) return;
        write_at_ = fleet.world().now() + 3s;
        writers.write();
    };
}

void Judge::play(const Episode& episode) {
    card.begin(episode.name, episode.faults);
    pager.begin(episode.need);
    write_at_ = {};
    episode.play(*this);
    write_at_ = kEndOfTime;
    fleet.repair();
    const Moment audit_at = fleet.world().now() + kAuditAllowance;
    // A jump would turn the last seconds of a recovery into a night.
    fleet.run(15s);
    for (int wait = 0; wait < 60 && !pager.is_calm(); ++wait) fleet.run(1s);
    while (callers.untrue_list() && fleet.world().now() < audit_at) fleet.run(1s);
    if (const auto list = callers.untrue_list())
        card.add(Score::harmed, 1, *list + " after the repair");
    writers.drain();
    fleet.skip(12h);
    fleet.run(1s);
    writers.audit();
    pager.clean_up();
    fleet.note_dismissals();
    fleet.run(1s);
}

std::vector<Growth> Judge::measure() {
    card.begin("quiet week");
    pager.begin(Need::nobody);
    for (std::size_t key = 0; key < Writers::kLivingKeys; ++key) writers.write();
    for (int half_day = 0; half_day < 14; ++half_day) {
        fleet.run(5s);
        fleet.skip(12h);
    }
    fleet.run(10s);
    writers.audit();
    const World& world = fleet.world();
    const std::uint64_t sent = world.statistics().total().bytes_sent;
    constexpr std::uint64_t kSeconds = 60;
    fleet.run(std::chrono::seconds(kSeconds));
    std::vector<Growth> costs{
        {"cells"},
        {"members"},
        {"bytes"},
        {"idle_bytes_per_second", (world.statistics().total().bytes_sent - sent) / kSeconds}};
    for (const HostIndex host : fleet.answering()) {
        costs[0].old += world.state(host).cells().count();
        costs[1].old += world.membership(host).member_count();
        costs[2].old += world.state(host).cells().bytes();
    }
    for (Growth& cost : costs) cost.old /= fleet.size();
    return costs;
}

}  // namespace grapevine::sim::year
