#pragma once

#include <algorithm>
#include <grapevine/values.hpp>
#include <random>

namespace grapevine::detail {

inline std::string key_of(const Instance& instance) {
    return instance.host_id + "/" + instance.id;
}

/// Chooses among the instances of a service, and remembers failures. It has no clock and no lock.
class Balancer {
public:
    using Time = std::chrono::steady_clock::time_point;

    /// What one call has done so far.
    struct Attempts {
        Strings tried;
        int repetitions = 0;
    };

    void update(const std::map<std::string, Instance>& available) {
        std::map<std::string, Candidate> next;
        for (const auto& [key, each] : available) {
            if (each.is_avoided) continue;
            next[key] = {each, chosen_.contains(key) ? chosen_.at(key).failed_until : Time::min()};
        }
        chosen_.swap(next);
    }
    std::size_t size() const { return chosen_.size(); }
    std::vector<Instance> instances() const {
        std::vector<Instance> all;
        all.reserve(size());
        for (const auto& each : chosen_) all.push_back(each.second.instance);
        return all;
    }

    std::optional<Instance> random() {
        return draw([](const Candidate&) { return 0; });
    }
    std::optional<Instance> nearest() {
        return draw([](const Candidate& it) {
            return it.instance.rtt.value_or(std::chrono::microseconds::max());
        });
    }
    std::optional<Instance> pick(Time now, const Strings& tried = {}) {
        return draw([now](const Candidate& it) { return now < it.failed_until; }, tried);
    }
    void failed(const Instance& instance, Time now) { mark(instance, now + kFailedTime); }
    void succeeded(const Instance& instance) { mark(instance, Time::min()); }

    std::optional<Instance> first(Attempts& call, Time now) {
        budget_ = std::min(budget_ + 1, kBudgetMax);
        return next(call, now);
    }
    std::optional<Instance> next(Attempts& call, Time now) {
        if (call.tried.size() >= kAttemptsMax) return {};
        auto picked = pick(now, call.tried);
        if (picked) call.tried.push_back(key_of(*picked));
        return picked;
    }
    /// For a request that was sent. The budget keeps repetitions from overloading the service.
    std::optional<Instance> repeat(Attempts& call, Time now) {
        const int cost = chosen_.contains(call.tried.back()) ? kCallsPerRepetition : 0;
        if (++call.repetitions > kRepetitionsMax || budget_ < cost) return {};
        auto picked = next(call, now);
        if (picked) budget_ -= cost;
        return picked;
    }

private:
    // All libraries have these values, from clients/conformance/README.md.
    static constexpr std::chrono::seconds kFailedTime{10};
    static constexpr std::size_t kAttemptsMax = 10;
    static constexpr int kRepetitionsMax = 2, kCallsPerRepetition = 5;
    static constexpr int kBudgetMax = 500 * kCallsPerRepetition;

    struct Candidate {
        Instance instance;
        Time failed_until;
    };

    void mark(const Instance& instance, Time until) {
        const auto found = chosen_.find(key_of(instance));
        if (found != chosen_.end()) found->second.failed_until = until;
    }
    /// Picks by weight among those with the lowest rank.
    std::optional<Instance> draw(const auto& rank, const Strings& tried = {}) {
        const Candidate* picked = nullptr;
        std::uint64_t sum = 0;
        for (const auto& [key, each] : chosen_) {
            if (each.instance.weight <= 0 || std::ranges::count(tried, key) > 0) continue;
            if (picked && rank(each) > rank(*picked)) continue;
            if (picked && rank(each) < rank(*picked)) sum = 0;
            sum += each.instance.weight;
            if (dice_() % sum < std::uint64_t(each.instance.weight)) picked = &each;
        }
        return picked ? std::optional(picked->instance) : std::nullopt;
    }

    std::map<std::string, Candidate> chosen_;
    int budget_ = kBudgetMax;
    std::mt19937_64 dice_{std::random_device{}()};
};

}  // namespace grapevine::detail
