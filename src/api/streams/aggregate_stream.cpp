#include "api/streams/aggregate_stream.hpp"

#include <cassert>
#include <fmt/core.h>

#include "api/json/encode.hpp"

namespace grapevine::api {

AggregateStream::AggregateStream(control::Control& control,
                                 std::shared_ptr<control::Aggregates> aggregates,
                                 std::string overlay, std::string token_id, std::string name,
                                 std::shared_ptr<StreamSink> sink)
    : HttpStream(std::move(overlay), std::move(token_id), std::move(sink)),
      control_(control),
      aggregates_(std::move(aggregates)),
      name_(std::move(name)) {}

void AggregateStream::start() {
    assert(!change_handle_);
    connect();
    change_handle_ = aggregates_->on_change(waker());
    pump();
}

void AggregateStream::advance() {
    if (!is_open()) return;
    if (control_.aggregates(overlay()) != aggregates_) {
        end("overlay_removed");
        return;
    }
    keep_alive(": heartbeat\n\n");
}

void AggregateStream::end(std::string_view reason) {
    if (!is_open()) return;
    write(fmt::format("event: ended\ndata: {}\n\n", encode_ended(reason)));
    close_when_sent();
}

bool AggregateStream::read_next_source(std::size_t /*room_bytes*/) {
    const auto view = aggregates_->find(name_);
    if (!view) {
        end("aggregate_removed");
        return false;
    }
    if (has_sent_ && view->revision == sent_revision_) return false;
    has_sent_ = true;
    sent_revision_ = view->revision;
    write(fmt::format("id: {}\nevent: value\ndata: {}\n\n", view->revision, encode(*view)));
    return true;
}

}  // namespace grapevine::api
