#include "runtime/grpc/grpc_probe.hpp"

#include <array>
#include <fmt/core.h>
#include <memory>
#include <optional>
#include <utility>

#include "runtime/grpc/health.hpp"
#include "runtime/grpc/http2_session.hpp"
#include "runtime/http/http_exchange.hpp"
#include "runtime/http/transport.hpp"
#include "runtime/limits.hpp"

namespace grapevine::runtime {
namespace {

/// The call on a connection that is open. It writes and reads in turns, and lives as long as one of
/// these operations is under way.
class HealthCall : public std::enable_shared_from_this<HealthCall> {
public:
    using Done = std::function<void(Outcome<void>)>;

    HealthCall(Loop& loop, GrpcProbe probe, std::unique_ptr<Transport> transport, Done done)
        : probe_(std::move(probe)),
          done_(std::move(done)),
          transport_(std::move(transport)),
          timer_(loop, [this] { give_up(); }) {}

    void start(Instant deadline) {
        timer_.arm(deadline);
        go_on(ask());
    }

private:
    using Stream = Http2Session::Stream;
    using Failure = boost::system::error_code;
    static constexpr std::size_t kReadBytes = 4096;

    Http2Session::Attempt<void> ask() {
        Http2Session::Events events;
        events.on_field = [this](Stream, std::string_view name, std::string_view value) {
            if (name == ":status") answer_.http_status = value;
            if (name == "grpc-status") answer_.status = value;
            if (name == "grpc-message") answer_.message = value;
        };
        events.on_data = [this](Stream, std::string_view bytes) { answer_.body += bytes; };
        events.on_end = [this](Stream) { is_answered_ = true; };
        events.on_reset = [this](Stream, std::string_view error) { reset_ = error; };
        session_ = GV_TRY(Http2Session::open(Http2Session::Role::client, std::move(events)));
        HttpUrl named = probe_.server;
        // The zone of an IPv6 address means nothing to the server.
        named.host = named.host.substr(0, named.host.find('%'));
        return session_->request(
            {.head = {{":method", "POST"},
                      {":scheme", named.is_https ? "https" : "http"},
                      {":path", std::string(kGrpcHealthPath)},
                      {":authority",
                       probe_.server_name.empty() ? named.host_and_port() : probe_.server_name},
                      {"content-type", "application/grpc"},
                      {"te", "trailers"},
                      {"user-agent", "grapevine/" GRAPEVINE_VERSION}},
             .body = grpc_health_question(probe_.service)});
    }

    /// After the session has been given something.
    void go_on(Http2Session::Attempt<void> given) {
        // Servers log a connection that ends without it.
        if (given && is_answered_) given = session_->say_goodbye();
        if (!given) return broken(given.error());
        auto output = session_->take_output();
        if (!output) return broken(output.error());
        output_ = *std::move(output);
        write();
    }

    void write() {
        if (output_.empty()) return read();
        transport_->write_some(boost::asio::buffer(output_),
                               [self = shared_from_this()](Failure failure, std::size_t count) {
                                   if (!self->done_) return;
                                   if (failure) return self->broken(failure.message());
                                   self->output_.erase(0, count);
                                   self->write();
                               });
    }

    void read() {
        if (is_answered_) return judge();
        if (!reset_.empty()) return broken(reset_);
        if (session_->is_over()) return broken("it has closed the session");
        transport_->read_some(boost::asio::buffer(room_),
                              [self = shared_from_this()](Failure failure, std::size_t count) {
                                  if (self->done_) self->on_read(failure, count);
                              });
    }

    void on_read(Failure failure, std::size_t count) {
        if (failure) return broken(failure.message());
        received_ += count;
        if (received_ > kGrpcAnswerBytesMax)
            return fail(fmt::format("answers with more than {} bytes", kGrpcAnswerBytesMax));
        go_on(session_->receive({room_.data(), count}));
    }

    void judge() {
        const auto verdict = judge_grpc_health(answer_, probe_.service);
        if (!verdict) return fail(verdict.error());
        end({});
    }

    void give_up() {
        if (is_answered_) return judge();
        end(refuse(Refusal::Code::busy,
                   fmt::format("{} did not answer within {} ms", probe_.server.host_and_port(),
                               probe_.timeout / std::chrono::milliseconds(1))));
    }

    void broken(std::string_view why) {
        if (is_answered_) return judge();
        if (session_ && !session_->has_greeted()) {
            return fail(transport_->is_tls() ? "does not speak HTTP/2"
                                             : "does not speak HTTP/2, or only with TLS");
        }
        fail(fmt::format("ended the call before its answer: {}", why));
    }

    void fail(std::string_view what) {
        end(refuse(Refusal::Code::unavailable,
                   fmt::format("{} {}", probe_.server.host_and_port(), what)));
    }

    void end(Outcome<void> outcome) {
        const Done done = std::exchange(done_, {});
        if (!done) return;
        timer_.cancel();
        transport_->close();
        done(std::move(outcome));
    }

    GrpcProbe probe_;
    Done done_;
    std::unique_ptr<Transport> transport_;
    std::unique_ptr<Http2Session> session_;
    std::string output_;
    std::array<char, kReadBytes> room_{};
    std::size_t received_ = 0;
    GrpcAnswer answer_;
    bool is_answered_ = false;
    std::string reset_;  ///< The error with which the stream has ended.
    Timer timer_;
};

}  // namespace

void probe_grpc(Loop& loop, std::vector<Endpoint> to, GrpcProbe probe,
                std::function<void(Outcome<void>)> done) {
    HttpExchange wanted{.kind = HttpExchange::Kind::http2,
                        .url = probe.server,
                        .to = std::move(to),
                        .options = {.timeout = probe.timeout,
                                    .is_insecure = probe.is_insecure,
                                    .cure_when_absent = "",
                                    .check_server = probe.check_server},
                        .server_name = probe.server_name,
                        .accepts_url_host = probe.accepts_url_host};
    const Instant deadline = loop.now() + probe.timeout;
    wanted.on_open = [&loop, probe = std::move(probe), done,
                      deadline](std::unique_ptr<Transport> transport) {
        std::make_shared<HealthCall>(loop, probe, std::move(transport), done)->start(deadline);
    };
    start_exchange(loop, std::move(wanted),
                   [done = std::move(done)](const Outcome<HttpResponse>& open) {
                       if (!open) done(std::unexpected(open.error()));
                   });
}

}  // namespace grapevine::runtime
