#include "api/streams/list_read.hpp"

#include <memory>
#include <utility>

#include "api/asking.hpp"
#include "api/streams/stream.hpp"

namespace grapevine::api {
namespace {

/// A request that is answered when there is something to say, or when its time is over.
class ListRead final : public Stream {
public:
    ListRead(CallPointer call, std::shared_ptr<control::Services> services,
             std::function<void(control::Services&)> answer, ListWait wait)
        : Stream(call->path_value("overlay"), call->caller.token_id()),
          call_(std::move(call)),
          services_(std::move(services)),
          answer_(std::move(answer)),
          wait_(std::move(wait)) {}

    void follow() {
        heartbeat_at = call_->now + (is_patient() ? wait_.timeout : kSettleTimeout);
        handle_ = services_->on_change(wait_.name, [weak = weak_from_this(), this] {
            if (const auto self = weak.lock()) pump();
        });
    }

    /// Its time is over.
    void advance() override {
        if (can_answer()) return finish();
        if (services_->lookup().is_settled()) return refuse(control::partial_view());
        refuse({Refusal::Code::unavailable, "the overlay has not started yet",
                "ask again, or see 'grapevine info'", "overlay"});
    }
    void end(std::string_view /*reason*/) override {
        refuse({Refusal::Code::unavailable, "the daemon ended this request", "ask again", ""});
    }
    void pump() override {
        const auto obstacle = services_->lookup().obstacle();
        if (obstacle && !wait_.is_obstacle_answered) return refuse(*obstacle);
        if (!is_patient() && services_->lookup().is_settled()) return advance();
        if (is_closed_ || !can_answer()) return;
        if (!is_patient() || wait_.is_satisfied(*services_)) finish();
    }

private:
    [[nodiscard]] bool is_patient() const { return wait_.timeout > Duration::zero(); }
    [[nodiscard]] bool can_answer() const {
        const control::ServiceLookup& lookup = services_->lookup();
        if (wait_.is_obstacle_answered && lookup.obstacle()) return true;
        return wait_.is_partial_answered ? lookup.is_settled() : lookup.knows(wait_.name);
    }
    void finish() {
        if (std::exchange(is_closed_, true)) return;
        handle_.reset();
        answer_(*services_);
    }
    void refuse(const Refusal& refusal) {
        if (std::exchange(is_closed_, true)) return;
        handle_.reset();
        call_->refuse(refusal);
    }

    CallPointer call_;
    std::shared_ptr<control::Services> services_;
    std::function<void(control::Services&)> answer_;
    ListWait wait_;
    std::shared_ptr<void> handle_;
};

}  // namespace

void read_lists(Service& service, const CallPointer& call,
                std::function<void(control::Services&)> answer, ListWait wait) {
    auto services = services_of(service, *call);
    if (!services) return;
    const auto read =
        std::make_shared<ListRead>(call, std::move(services), std::move(answer), std::move(wait));
    read->pump();
    if (read->is_closed()) return;
    if (const auto room = service.check_room_for_stream(); !room) return call->refuse(room.error());
    service.add_stream(call->now, read);
    read->follow();
}

}  // namespace grapevine::api
