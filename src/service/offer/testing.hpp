#pragma once

#include <cassert>
#include <fmt/core.h>
#include <functional>

#include "service/selector.hpp"

// For tests: the catalogue and the selector of one host, with the ports that it probes.
namespace grapevine::service::offer_testing {

using namespace std::chrono_literals;
using enum control::MemberStatus;

/// This is host 1, and reads "web". Host 9 has no instance. The port of an instance is the number
/// of its host. It accepts, and its check passes, unless `ports` and `checks` say otherwise.
struct Reader {
    Instant now{1s};
    std::optional<Catalogue> kept{std::in_place, WallTime{1'000'000}};
    Catalogue& catalogue = *kept;
    std::optional<Selector> running{std::in_place, catalogue};
    Selector& selector = *running;
    std::map<std::uint64_t, PortAnswer> ports;
    std::map<std::uint64_t, CheckAnswer> checks;
    std::optional<PublishedCheck> check;  ///< Of the instances that are added.
    std::function<void(PublishedInstance&)> adjust = [](PublishedInstance&) {};
    std::multimap<Instant, Probes::Ask> under_way;
    std::vector<Instant> probes;
    std::vector<Instant> checks_run;
    bool is_read = true;  ///< At each step.

    Reader() {
        catalogue.set_self(MemberId(1));
        catalogue.settle(now);
        become({1, 9}, alive);
    }
    /// Only the stored hosts survive. The instances of `hosts` are read from the map again.
    void restart(const std::vector<int>& hosts) {
        const ServiceStore store("test", {});
        storage::Batch batch;
        for (const auto& [host, stored] : catalogue.take_unsaved())
            store.save({now}, host, stored, batch);
        ServiceStore::Buckets buckets;
        for (const storage::Write& write : batch.writes) {
            if (write.value) buckets.hosts.push_back({write.key, *write.value});
        }
        under_way.clear();
        running.reset();
        kept.emplace(WallTime{2'000'000}, store.load({now}, buckets).hosts);
        running.emplace(catalogue);
        catalogue.set_self(MemberId(1));
        publish(hosts);
        become({1, 9}, alive);
        become(hosts, dead);
        catalogue.settle(now);
    }
    void check_path(const std::string& path) {
        check = {.is_only = true, .path = path, .interval_ms = 2000, .timeout_ms = 1000};
    }
    void cut_off() { selector.take_paths(now, {.unanswered_for = 3s}); }
    static Endpoint address(int network, int host) {
        return Endpoint::parse(fmt::format("10.{}.{}.{}:9471", network, host / 256, host % 256))
            .value();
    }
    static MemberId id(int host) { return MemberId(static_cast<std::uint64_t>(host)); }
    void become(const std::vector<int>& hosts, control::MemberStatus status, int at = 0) {
        for (const int host : hosts) {
            const int place = at == 0 ? host : at;
            catalogue.take_member(now, {id(host),
                                        std::to_string(host),
                                        status,
                                        0,
                                        {address(0, place), address(1, place)}});
        }
    }
    void report(int host, PublishedStatuses statuses = {}, Status status = Status::passing) {
        statuses.add(0, status);
        catalogue.take_entry(now, {{id(host), EntryKind::statuses}, encode(statuses).value()});
    }
    void add(const std::vector<int>& hosts, const control::Labels& metadata = {},
             const std::string& tag = "any") {
        become(hosts, alive);
        publish(hosts, metadata, tag);
    }
    void publish(const std::vector<int>& hosts, const control::Labels& metadata = {},
                 const std::string& tag = "any") {
        for (const int host : hosts) {
            PublishedInstance instance{.name = "web",
                                       .address = "",
                                       .port = static_cast<std::uint16_t>(host),
                                       .tags = {tag},
                                       .metadata = metadata,
                                       .is_tcp = check.has_value(),
                                       .check = check};
            adjust(instance);
            catalogue.take_entry(
                now, {{id(host), EntryKind::instance, "web"}, encode(instance).value()});
            report(host);
        }
    }
    void step() {
        now += 50ms;
        catalogue.advance(now);
        if (is_read) (void)selector.read(now, "web");
        while (!under_way.empty() && under_way.begin()->first <= now) {
            const Probes::Ask ask = under_way.extract(under_way.begin()).mapped();
            if (ask.check) selector.take_answer(now, ask, checks[ask.port]);
            if (!ask.check) selector.take_answer(now, ask, ports[ask.port]);
        }
        selector.advance(now);
        while (const auto action = selector.poll()) {
            const auto* const ask = std::get_if<Probes::Ask>(&*action);
            if (ask == nullptr) continue;
            (ask->check ? checks_run : probes).push_back(now);
            const bool is_silent = ports[ask->port] == PortAnswer::silent;
            under_way.emplace(is_silent ? now + kProbeTimeout : now, *ask);
        }
        catalogue.check_invariants();
        selector.check_invariants();
    }
    /// The hosts in the list that all hosts agree on.
    std::string listed() {
        std::string hosts;
        for (const auto& row : catalogue.find("web")->rows())
            hosts += row->instance.is_available ? row->instance.host : "";
        return hosts;
    }
    /// The hosts that get requests after this time.
    std::string used(Duration after = 500ms, const std::string& policy = "all") {
        for (const Instant end = now + after; now < end;) step();
        const auto outlook = selector.read(now, "web");
        const auto list = catalogue.find("web");
        std::vector<const control::ServiceRow*> rows;
        for (const auto& row : list->rows()) rows.push_back(row.get());
        const control::Choice choice(*outlook, control::Policy::parse(policy, "").value(), rows);
        std::string hosts;
        for (const auto* row : choice.used()) {
            assert(row->instance.is_available && row->host->is_up);
            hosts += row->instance.host;
        }
        return hosts;
    }
};

}  // namespace grapevine::service::offer_testing
