#pragma once

#include <algorithm>
#include <array>
#include <deque>
#include <fmt/core.h>
#include <map>
#include <memory>
#include <utility>

#include "allocation_count.hpp"
#include "crypto/signed_bytes.hpp"
#include "keeper/keeper.hpp"

namespace grapevine::keeper::fleet_test {

/// A keeper in an overlay of many hosts, which exist only as members and entries of the map. Host
/// 0 is ours. Each other one has "everywhere", and nine of kNames further services.
class Fleet final : public Driver {
public:
    static constexpr std::size_t kNames = 45;

    explicit Fleet(std::size_t count) {
        for (std::size_t host = 0; host < count; ++host) {
            const auto low = static_cast<std::uint8_t>(host);
            const auto high = static_cast<std::uint8_t>(host >> 8U);
            identities_.push_back(
                crypto::Identity::from_seed(std::array<std::uint8_t, 32>{low, high}));
            members_.push_back({.id = identities_.back().member(),
                                .name = fmt::format("host-{}", host),
                                .addresses = {Endpoint::v4(10, 0, high, low, 9471)},
                                .labels = {}});
            for (std::uint32_t number = 1; host > 0 && number <= kInstances; ++number) {
                const std::size_t app = ((host * (kInstances - 1)) + number) % kNames;
                (void)put_instance(host, number,
                                   number == 1 ? "everywhere" : fmt::format("app-{}", app));
            }
            if (host > 0) (void)put_statuses(host, service::Status::passing);
        }
        keeper->start(members_.front().id, /*has_seeds=*/false);
        pass(std::chrono::seconds(10));
    }

    /// Runs `input` as a turn of the thread, and then all turns that follow from it.
    void run(Task input) {
        defer(std::move(input));
        while (take_turn()) {
        }
    }
    bool take_turn() {
        if (turns_.empty()) return false;
        const Task turn = std::move(turns_.front());
        turns_.pop_front();
        const std::uint64_t before = allocation_count();
        turn();
        longest_turn = std::max(longest_turn, allocation_count() - before);
        return true;
    }
    void pass(Duration time) {
        for (const Instant end = now_ + time; now_ < end; now_ += std::chrono::seconds(1))
            run([this] { keeper->tick({.host_name = "host-0"}); });
    }
    void report(std::vector<control::LogItem::What> news) {
        std::vector<control::LogItem> items;
        items.reserve(news.size());
        for (auto& each : news) items.push_back({0, moment().wall, std::move(each)});
        defer([this, items]() mutable { keeper->take_news(items, /*is_whole=*/true); });
    }

    // -- Each changes the overlay, and returns the news --
    /// An empty name removes the instance.
    [[nodiscard]] control::LogItem::What put_instance(std::size_t host, std::uint32_t number,
                                                      const std::string& name) {
        const service::PublishedInstance instance{.number = number,
                                                  .name = name,
                                                  .address = {},
                                                  .port = 80,
                                                  .tags = {"a"},
                                                  .metadata = {}};
        return write(host, {id_of(host), service::EntryKind::instance, std::to_string(number)},
                     name.empty() ? std::nullopt : std::optional(encode(instance).value()));
    }
    /// `status` is that of "everywhere".
    [[nodiscard]] control::LogItem::What put_statuses(std::size_t host, service::Status status) {
        service::PublishedStatuses statuses;
        statuses.add(1, status);
        statuses.next_number = kInstances + 2;
        return write(host, {id_of(host), service::EntryKind::statuses}, encode(statuses).value());
    }
    [[nodiscard]] control::LogItem::What kill_third() {
        control::LogItem::Members died{.kind = control::MemberEvent::died, .members = {}};
        for (std::size_t host = 1; host < members_.size(); host += 3) {
            members_[host].status = control::MemberStatus::dead;
            died.members.push_back(members_[host]);
        }
        return died;
    }
    [[nodiscard]] MemberId id_of(std::size_t host) const { return members_.at(host).id; }

    // -- Driver --
    [[nodiscard]] Instant now() const override { return now_; }
    [[nodiscard]] service::Moment moment() const override {
        return {now_,
                {1'800'000'000'000 + (now_.time_since_epoch() / std::chrono::milliseconds(1))}};
    }
    void wake_at(Instant /*deadline*/) override {}
    void defer(Task task) override { turns_.push_back(std::move(task)); }
    void store(const storage::Batch& /*batch*/, Reply<void> done) override {
        defer([done] { done({}); });
    }
    bool run_check(const service::Registration& /*instance*/, std::size_t /*check*/,
                   const std::string& /*address*/,
                   std::function<void(service::Health::Result)> /*done*/) override {
        return false;
    }
    bool probe(const service::Probes::Ask& /*ask*/,
               std::function<void(service::Health::Result)> /*done*/) override {
        return false;
    }
    [[nodiscard]] std::optional<bool> is_listening(const std::string& /*address*/,
                                                   std::uint64_t /*port*/) const override {
        return false;
    }
    [[nodiscard]] service::Process identify_process(std::int64_t /*pid*/) const override {
        return {};
    }
    [[nodiscard]] Outcome<Handle> watch_process(const service::Process& /*process*/,
                                                Task /*ended*/) override {
        return Handle();
    }
    [[nodiscard]] CheckScope check_scope() const override { return {}; }
    [[nodiscard]] Duration reader_delay() const override { return {}; }
    void publish(control::LogItem::Service /*change*/) override {}
    void log(control::Severity /*severity*/, std::string_view /*area*/,
             const std::string& /*text*/) override {}
    void read_members(TakeMembers done) override {
        defer([done, all = members_]() mutable { done(std::move(all)); });
    }
    void read_entries(const std::string& after, Reply<service::EntryPage> done) override {
        service::EntryPage page{.entries = {}, .next = {}, .is_synced = true, .is_complete = true};
        auto each = map_.upper_bound(after);
        for (; each != map_.end() && page.entries.size() < service::EntryPage::kEntriesMax; ++each)
            page.entries.push_back(each->second);
        if (each != map_.end()) page.next = page.entries.back().key;
        defer([done, page] { done(page); });
    }
    void write_entries(service::EntryWrites entries, Reply<void> done) override {
        std::vector<control::LogItem::What> news;
        for (const auto& [name, content] : entries) news.push_back(write(0, name, content));
        report(std::move(news));
        defer([done] { done({}); });
    }
    void watch_paths(std::vector<MemberId> /*hosts*/) override {}
    void forget_member(MemberId /*member*/) override {}
    void contact(const Endpoint& /*address*/) override {}
    void try_addresses(std::vector<MemberId> /*hosts*/,
                       Reply<service::AnsweredAddresses> /*done*/) override {}
    [[nodiscard]] Handle ask_hosts(Question /*question*/) override { return {}; }
    void answer_host(MemberId /*host*/, std::uint64_t /*number*/, Bytes /*payload*/) override {}

private:
    static constexpr std::uint32_t kInstances = 10;

    control::LogItem::What write(std::size_t host, const service::EntryName& name,
                                 const std::optional<Bytes>& content) {
        control::LogItem::State news{service::key_of(name), std::nullopt};
        map_.erase(news.key);
        if (!content) return news;
        const std::string place = service::signed_place("a", news.key);
        control::StateEntryView& entry = map_[news.key];
        entry.key = news.key;
        entry.version = stamp_ = stamp_.next();
        entry.value =
            as_text(name.is_signed() ? crypto::sign_bytes(identities_.at(host), place, *content)
                                     : *content);
        news.entry = entry;
        return news;
    }

    Instant now_{std::chrono::seconds(1)};
    std::deque<Task> turns_;
    std::vector<crypto::Identity> identities_;
    std::vector<control::MemberView> members_;
    std::map<std::string, control::StateEntryView> map_;
    Stamp stamp_{1};

public:
    std::uint64_t longest_turn = 0;  ///< In allocations.
    std::shared_ptr<Keeper> keeper =
        std::make_shared<Keeper>(*this, Keeper::Start{"a", service::ServiceStore("a", {}), {}, {}});
};

}  // namespace grapevine::keeper::fleet_test
