#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <utility>

#include "base/lifetime.hpp"
#include "base/text.hpp"

namespace grapevine::keeper {

/// Those who wait for a change of the lists of services. They are woken a few in each turn of the
/// loop, so that thousands of them do not hold up DNS. Each reads the present list when it is
/// woken, so several changes can become one call.
class ListReaders {
public:
    /// To answer one takes some 20 us, and ten times as long for a service of 5,000 instances.
    static constexpr std::size_t kWokenAtOnce = 8;

    /// See Driver::defer.
    using Defer = std::function<void(std::function<void()>)>;

    explicit ListReaders(Defer defer) : defer_(std::move(defer)) {}

    /// Until the handle is destroyed, which may be after our end.
    [[nodiscard]] std::shared_ptr<void> add(const std::string& name, std::function<void()> wake);
    /// Wakes those of this name soon. The empty name is one like any other. The case of its
    /// letters does not count, as for Consul's clients.
    void wake(const std::string& name);
    void wake_all();
    [[nodiscard]] bool has(const std::string& name) const {
        return readers_.contains(to_lower(name));
    }
    /// Wakes all before it returns, because there will be no later turn.
    void wake_all_now();

private:
    struct Reader {
        std::function<void()> wake;
        bool is_due = false;
    };

    void wake_some(std::size_t count_max);

    Defer defer_;
    std::map<std::string, std::map<std::uint64_t, std::weak_ptr<Reader>>> readers_;
    std::uint64_t last_reader_ = 0;
    std::deque<std::weak_ptr<Reader>> due_;  ///< Each reader at most once.
    bool is_posted_ = false;
    Lifetime lifetime_;
};

}  // namespace grapevine::keeper
