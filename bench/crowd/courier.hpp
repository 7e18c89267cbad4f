#pragma once

#include <deque>
#include <functional>
#include <utility>

#include "crowd/host.hpp"
#include "crowd/transport.hpp"

namespace grapevine::crowd {

/// Delivers the news of played hosts to the daemons without loss, because no played host could
/// repair a gap. It sends a few datagrams and then a ping, and continues when the ping is answered.
class Courier {
public:
    /// It runs when its turn has come. Signing for all hosts at once would delay acks for seconds.
    using News = std::function<Packets()>;

    Courier(Hosts& hosts, Transport& transport) : hosts_(hosts), transport_(transport) {}

    void post(News news) { waiting_.push_back(std::move(news)); }
    /// Sends at most one window, so the caller's pace limits the rate.
    void advance(Instant now);
    [[nodiscard]] bool is_idle() const { return waiting_.empty() && window_.empty(); }

private:
    [[nodiscard]] bool is_delivered(Instant now) const;

    Hosts& hosts_;
    Transport& transport_;
    std::deque<News> waiting_;
    Packets window_;
    ProbeSequence sequence_;
    Instant repeat_at_{};
};

}  // namespace grapevine::crowd
