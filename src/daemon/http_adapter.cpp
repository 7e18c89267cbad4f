#include "daemon/http_adapter.hpp"

#include <functional>
#include <memory>
#include <utility>

#include "api/http.hpp"
#include "runtime/clock.hpp"

namespace grapevine::daemon {
namespace {

runtime::HttpResponse to_runtime(api::Response response) {
    runtime::HttpResponse out;
    out.status = static_cast<unsigned>(response.status);
    for (auto& [name, value] : response.headers) {
        out.headers.push_back({std::move(name), std::move(value)});
    }
    out.body = std::move(response.body);
    out.shared_body = std::move(response.shared_body);
    return out;
}

/// A stream or WebSocket of the server as one of the API. The API expects a call of `gone` at every
/// end of a stream; the server does not report an end that the API asked for.
template <typename Sink, typename Stream>
class Adapted : public Sink {
public:
    Adapted(runtime::Loop& loop, std::shared_ptr<Stream> stream)
        : loop_(loop), stream_(std::move(stream)) {}

    std::size_t pending_bytes() const override { return stream_->pending_bytes(); }
    bool has_timed_out() const override { return stream_->has_timed_out(); }
    void on_drained(std::function<void()> wake) override { stream_->on_drained(std::move(wake)); }
    void on_closed(std::function<void()> gone) override {
        gone_ = std::make_shared<std::function<void()>>(std::move(gone));
        stream_->on_closed([gone = gone_] { call_once(gone); });
    }

protected:
    void report_end() {
        if (gone_ != nullptr) loop_.post([gone = gone_] { call_once(gone); });
    }
    [[nodiscard]] Stream& stream() const { return *stream_; }

private:
    static void call_once(const std::shared_ptr<std::function<void()>>& gone) {
        if (const auto call = std::exchange(*gone, nullptr)) call();
    }

    runtime::Loop& loop_;
    std::shared_ptr<Stream> stream_;
    std::shared_ptr<std::function<void()>> gone_;
};

class Stream final : public Adapted<api::StreamSink, runtime::HttpStream> {
public:
    using Adapted::Adapted;
    bool write(std::string_view chunk) override { return stream().write(chunk); }
    void excuse_reader_while(const std::function<bool()>& is_busy) override {
        stream().excuse_reader_while(is_busy);
    }
    void close() override {
        stream().close();
        report_end();
    }
};

class Socket final : public Adapted<api::SocketSink, runtime::WebSocket> {
public:
    using Adapted::Adapted;
    bool write(std::string_view message) override { return stream().send(message); }
    void on_messages(MessageHandler take) override { stream().on_messages(std::move(take)); }
    void pause_reading(bool is_paused) override { stream().pause_reading(is_paused); }
    void close(std::uint16_t status, std::string_view reason) override {
        stream().close(status, reason);
        report_end();
    }
};

class Exchange final : public api::Exchange {
public:
    Exchange(runtime::Loop& loop, std::shared_ptr<runtime::Responder> responder)
        : loop_(loop), responder_(std::move(responder)) {}

    void reply(api::Response response) override {
        responder_->reply(to_runtime(std::move(response)));
    }
    std::shared_ptr<api::StreamSink> start_stream(api::Response head) override {
        return std::make_shared<Stream>(loop_,
                                        responder_->start_stream(to_runtime(std::move(head))));
    }
    std::shared_ptr<api::SocketSink> accept_websocket(std::string_view subprotocol) override {
        return std::make_shared<Socket>(loop_, responder_->accept_websocket(subprotocol));
    }

private:
    runtime::Loop& loop_;
    std::shared_ptr<runtime::Responder> responder_;
};

}  // namespace

HttpAdapter::HttpAdapter(runtime::Loop& loop, api::Api& api, std::span<const api::PageAsset> page)
    : loop_(loop), api_(api), page_(page), timer_(loop, [this] {
          api_.advance(loop_.now());
          rearm();
      }) {}

api::Request to_api(runtime::HttpRequest request) {
    api::Request wanted;
    wanted.method = std::move(request.method);
    wanted.target = std::move(request.path);
    if (!request.query.empty()) wanted.target += "?" + request.query;
    for (runtime::HttpHeader& header : request.headers) {
        wanted.headers.emplace_back(std::move(header.name), std::move(header.value));
    }
    wanted.body = std::move(request.body);
    wanted.peer_is_loopback = request.peer.is_loopback();
    if (!request.local_peer) wanted.peer_address = ip_to_string(request.peer);
    wanted.peer_port = request.peer.port;
    wanted.is_tls = request.is_tls;
    if (const auto& process = request.local_peer) {
        wanted.local_peer = api::LocalPeer{process->pid, process->uid, process->gid};
    }
    return wanted;
}

std::shared_ptr<api::Exchange> to_exchange(runtime::Loop& loop,
                                           std::shared_ptr<runtime::Responder> responder) {
    return std::make_shared<Exchange>(loop, std::move(responder));
}

void HttpAdapter::handle(runtime::HttpRequest request,
                         std::shared_ptr<runtime::Responder> responder) {
    api::Request wanted = to_api(std::move(request));
    auto exchange = to_exchange(loop_, std::move(responder));
    if (auto page = api::page_response(wanted, page_)) {
        exchange->reply(std::move(*page));
        return;
    }
    if (old_ != nullptr && api::gossiperl::Api::owns(wanted.target)) {
        old_->handle(runtime::wall_now(), std::move(wanted), std::move(exchange));
        return;
    }
    api_.handle(loop_.now(), std::move(wanted), std::move(exchange));
    rearm();
}

void HttpAdapter::rearm() {
    timer_.arm(api_.deadline());
}

}  // namespace grapevine::daemon
