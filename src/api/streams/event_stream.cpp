#include "api/streams/event_stream.hpp"

#include <boost/json.hpp>
#include <fmt/core.h>

namespace grapevine::api {
namespace {

/// Items of one read: a page is held in memory beside what is pending, so it is kept small.
constexpr std::size_t kStreamReadItemsMax = 64;

/// How long EventSource waits before it reconnects: the default of some browsers is several
/// seconds, which is long for a daemon on the same host.
constexpr int kRetryMs = 1000;

}  // namespace

EventStream::EventStream(control::Control& control, std::shared_ptr<control::Log> log,
                         std::string overlay, std::string token_id, Feed feed,
                         std::shared_ptr<StreamSink> sink)
    : HttpStream(std::move(overlay), std::move(token_id), std::move(sink)),
      control_(control),
      log_(std::move(log)),
      feed_(std::move(feed)) {}

void EventStream::start() {
    connect();
    feed_.account(program);
    feed_.wake_with(waker());
    write(fmt::format("retry: {}\nid: {}\n\n", kRetryMs, feed_.cursor()));
    pump();
}

void EventStream::attach(control::ServiceReaders& readers, control::AttachedReader reader) {
    attachment_ =
        readers.attach(std::move(reader), [weak = weak_from_this(), this](const auto& demand) {
            const auto self = weak.lock();
            if (!self) return;
            control::ListDemand& waiting = demands_[{demand.name, demand.evicted}];
            waiting = {demand.name, demand.index, demand.is_urgent || waiting.is_urgent,
                       demand.evicted};
            pump();
        });
}

void EventStream::advance() {
    if (!is_open()) return;
    if (control_.log(overlay()) != log_) {
        end("overlay_removed");
        return;
    }
    feed_.catch_up();
    keep_alive(fmt::format(": heartbeat\nid: {}\n\n", feed_.cursor()));
}

void EventStream::end(std::string_view reason) {
    if (!is_open()) return;
    write(fmt::format("event: ended\ndata: {}\n\n", encode_ended(reason)));
    close_when_sent();
}

std::optional<control::ClientView> EventStream::client() const {
    control::ClientView view{control::ClientView::Kind::stream, program};
    view.add(feed_.backlog());
    return view;
}

bool EventStream::read_next_source(std::size_t room_bytes) {
    const bool has_items =
        feed_.read(kStreamReadItemsMax, room_bytes, [this](const StreamItem& item) {
            text_.append("id: ").append(item.cursor).append("\nevent: ").append(item.kind);
            text_.append("\ndata: ").append(item.json).append("\n\n");
        });
    if (has_items) write(text_);
    release_if_large(text_);
    if (!demands_.empty() && feed_.is_at_end()) {
        for (const auto& [key, demand] : std::exchange(demands_, {})) {
            boost::json::object data{{"service", demand.name},
                                     {"reader", attachment_.number},
                                     {"index", demand.index},
                                     {"is_urgent", demand.is_urgent}};
            if (demand.evicted != kNobody) data["evicted"] = control::id_text(demand.evicted);
            write(fmt::format("event: confirm\ndata: {}\n\n", boost::json::serialize(data)));
        }
    }
    return has_items;
}

}  // namespace grapevine::api
