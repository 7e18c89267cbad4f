#pragma once

#include <cstddef>
#include <deque>
#include <map>
#include <string>
#include <utility>

#include "base/lifetime.hpp"
#include "runtime/loop.hpp"

namespace grapevine::runtime {

/// Accounts for the large answers that many connections of one server send, and paces their writes.
/// If hundreds of connections wrote in each turn of the loop, other sockets would wait for them
/// all.
class SharedBodies {
public:
    /// A write of 64 KiB takes some 50 us.
    static constexpr std::size_t kWritesAtOnce = 8;

    explicit SharedBodies(Loop& loop) : loop_(loop) {}

    void add(const std::string& body) {
        if (++users_[&body] == 1) bytes_ += body.size();
    }
    void remove(const std::string& body) {
        if (--users_.at(&body) > 0) return;
        users_.erase(&body);
        bytes_ -= body.size();
    }
    /// Each body counts once.
    [[nodiscard]] std::size_t bytes() const { return bytes_; }

    /// Calls `write` in a later turn, in order. Each connection has at most one waiting.
    void queue(Loop::Task write) {
        writes_.push_back(std::move(write));
        post();
    }

private:
    void post() {
        if (writes_.empty() || std::exchange(is_posted_, true)) return;
        loop_.post_yielding(lifetime_.guard([this] {
            std::deque<Loop::Task> turn;
            for (; !writes_.empty() && turn.size() < kWritesAtOnce; writes_.pop_front())
                turn.push_back(std::move(writes_.front()));
            is_posted_ = false;
            post();
            for (Loop::Task& write : turn) write();
        }));
    }

    Loop& loop_;
    std::map<const std::string*, std::size_t> users_;
    std::size_t bytes_ = 0;
    std::deque<Loop::Task> writes_;
    bool is_posted_ = false;
    Lifetime lifetime_;
};

}  // namespace grapevine::runtime
