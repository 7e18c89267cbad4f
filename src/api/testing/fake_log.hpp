#pragma once

#include <algorithm>
#include <cassert>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/bytes.hpp"
#include "control/control.hpp"

// Stand-ins for what can be followed in a daemon: its log, an aggregate and the lab.
namespace grapevine::api::testing {

/// A log in memory of at most `capacity` items. A pattern matches its own topic, "x.>" what begins
/// with "x.", and ">" everything: enough for the API, which only passes patterns on.
class FakeLog : public control::Log {
public:
    explicit FakeLog(std::string life, std::size_t capacity = 1000)
        : life_(std::move(life)), capacity_(capacity) {}

    void append(control::LogItem::What what) {
        items_.push_back(std::make_shared<const control::LogItem>(
            control::LogItem{next_++, WallTime{5000}, std::move(what)}));
        if (items_.size() > capacity_) items_.pop_front();
        std::erase_if(wakes_, [](const auto& wake) { return wake.expired(); });
        const auto wakes = wakes_;
        for (const auto& weak : wakes) {
            if (const auto wake = weak.lock()) (*wake)();
        }
    }
    void append_event(std::string topic, std::string_view payload) {
        append(control::LogItem::Event{"00000000000000aa", 3, next_, WallTime{4000},
                                       SharedBatch::of({topic, as_bytes(payload)})});
    }

    void read_into(Page& page, std::uint64_t offset, const Filter& filter, std::size_t items_max,
                   std::size_t bytes_max) const override {
        ++read_count;
        page = {};
        page.next = offset;
        if (offset < oldest()) {
            page.missed = oldest() - offset;
            page.next = oldest();
        }
        std::size_t bytes = 0;
        for (const auto& item : items_) {
            if (item->offset < page.next) continue;
            if (page.items.size() >= items_max || (!page.items.empty() && bytes >= bytes_max)) {
                break;
            }
            page.next = item->offset + 1;
            if (!passes(*item, filter)) continue;
            page.items.push_back(item);
            const auto* const event = std::get_if<control::LogItem::Event>(&item->what);
            bytes += event != nullptr ? event->payload().size() : 64;
        }
    }
    std::uint64_t oldest() const override {
        return items_.empty() ? next_ : items_.front()->offset;
    }
    std::uint64_t next() const override { return next_; }
    const std::string& life() const override { return life_; }
    Instant now() const override { return {}; }
    Instant born_at() const override { return {}; }
    std::vector<StreamTail> tails() const override { return {}; }
    std::uint64_t events_whole_from() const override { return oldest(); }
    std::shared_ptr<void> on_append(std::function<void()> wake) override {
        auto handle = std::make_shared<std::function<void()>>(std::move(wake));
        wakes_.push_back(handle);
        return handle;
    }

    /// Its followers are woken by every item, and are never idle.
    std::shared_ptr<Follower> follow(Follower asked) override {
        const auto both = std::make_shared<std::pair<Follower, std::shared_ptr<void>>>();
        both->second = on_append(asked.wake);
        both->first = std::move(asked);
        return {both, &both->first};
    }
    void begin_idle(Follower& follower) override { follower.offset = next_; }
    void catch_up(Follower& /*follower*/) const override {}

    std::shared_ptr<void> want(const std::vector<std::string>& topics) override {
        wanted.push_back(topics);
        return {nullptr, [this](void*) { ++wants_ended; }};
    }

    mutable std::size_t read_count = 0;
    std::vector<std::vector<std::string>> wanted;
    std::size_t wants_ended = 0;

private:
    static bool passes(const control::LogItem& item, const Filter& filter) {
        const bool is_about_members =
            std::holds_alternative<control::LogItem::Member>(item.what) ||
            std::holds_alternative<control::LogItem::Members>(item.what) ||
            std::holds_alternative<control::LogItem::View>(item.what);
        if (is_about_members) return filter.with_members;
        if (std::holds_alternative<control::LogItem::Record>(item.what)) return filter.with_records;
        const auto* const event = std::get_if<control::LogItem::Event>(&item.what);
        if (event == nullptr) return !filter.topics.empty();
        return std::ranges::any_of(filter.topics, [&](const std::string& pattern) {
            if (pattern == ">" || pattern == event->topic()) return true;
            return pattern.ends_with(".>") &&
                   event->topic().starts_with(pattern.substr(0, pattern.size() - 1));
        });
    }

    std::string life_;
    std::size_t capacity_;
    std::uint64_t next_ = 1;
    std::deque<std::shared_ptr<const control::LogItem>> items_;
    std::vector<std::weak_ptr<std::function<void()>>> wakes_;
};

/// One aggregate "load", until it is taken away.
class FakeAggregates : public control::Aggregates {
public:
    [[nodiscard]] std::vector<control::AggregateView> list() const override { return {view()}; }
    [[nodiscard]] std::optional<control::AggregateView> find(
        const std::string& name) const override {
        if (name != "load" || is_removed) return std::nullopt;
        return view();
    }
    [[nodiscard]] std::shared_ptr<void> on_change(std::function<void()> change) override {
        wake = std::make_shared<std::function<void()>>(std::move(change));
        return wake;
    }
    void set(control::AggregateSpec spec, control::Reply<control::AggregateView> reply) override {
        control::AggregateView changed = view();
        changed.spec = spec;
        last_set = std::move(spec);
        reply(std::move(changed));
    }
    void erase(const std::string& name, control::Reply<void> reply) override {
        last_erased = name;
        reply({});
    }
    [[nodiscard]] control::AggregateView view() const {
        control::AggregateView view;
        view.spec.name = "load";
        view.spec.function = "mean";
        view.spec.key = "load";
        view.spec.group_by = "dc";
        view.spec.statuses = {"alive"};
        view.spec.labels = {{"rack", "r1"}};
        view.state = "ready";
        view.revision = revision;
        view.value = {{"dc", "mean"}, {{"fra", 1.5}, {std::monostate(), std::int64_t{2}}}};
        view.value.age_ms = 40;
        view.value.oldest_ms = 700;
        view.contributors = 2;
        view.lacking = 1;
        return view;
    }
    void change() {
        ++revision;
        if (wake) (*wake)();
    }

    std::optional<control::AggregateSpec> last_set;
    std::string last_erased;
    std::uint64_t revision = 5;
    bool is_removed = false;
    std::shared_ptr<std::function<void()>> wake;
};

/// A lab with room for two, whose runs do nothing.
class FakeLab : public control::Lab {
public:
    class Desk : public control::LabDesk {
    public:
        explicit Desk(FakeLab& lab) : lab_(lab) { ++lab_.open_count; }
        ~Desk() override { --lab_.open_count; }
        void submit(control::LabCommand command) override {
            lab_.commands.push_back(std::move(command));
        }
        void ready() override { ++lab_.ready_count; }

    private:
        FakeLab& lab_;
    };
    [[nodiscard]] std::string catalogue() const override {
        return R"({"experiments":[],"drawn_max":10,"runs_max":2})";
    }
    [[nodiscard]] Outcome<std::unique_ptr<control::LabDesk>> open(control::LabTaker take) override {
        if (open_count >= 2) {
            return std::unexpected(
                Refusal{Refusal::Code::busy, "2 runs are watched", "wait", "", 5});
        }
        taker = std::move(take);
        return std::unique_ptr<control::LabDesk>(std::make_unique<Desk>(*this));
    }

    std::size_t open_count = 0;
    std::size_t ready_count = 0;
    std::vector<control::LabCommand> commands;
    control::LabTaker taker;  ///< Of the run that was opened last.
};

}  // namespace grapevine::api::testing
