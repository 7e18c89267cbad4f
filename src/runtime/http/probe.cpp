#include "runtime/http/probe.hpp"

#include <utility>

#include "runtime/http/http_exchange.hpp"

namespace grapevine::runtime {

void probe_http(Loop& loop, std::vector<Endpoint> to, HttpProbe probe,
                std::function<void(Outcome<HttpResponse>)> done) {
    start_exchange(loop,
                   {.kind = HttpExchange::Kind::probe,
                    .url = std::move(probe.url),
                    .to = std::move(to),
                    .method = std::move(probe.method),
                    .headers = std::move(probe.headers),
                    .body = probe.body,
                    .options = {.timeout = probe.timeout,
                                .is_insecure = probe.is_insecure,
                                .body_bytes_max = probe.body_bytes_max,
                                .cure_when_absent = "",
                                .check_server = std::move(probe.check_server)},
                    .server_name = std::move(probe.server_name),
                    .accepts_url_host = probe.accepts_url_host},
                   std::move(done));
}

void probe_tcp(Loop& loop, std::vector<Endpoint> to, Duration timeout, Handshake handshake,
               std::function<void(Outcome<void>)> done) {
    start_exchange(loop,
                   {.kind = HttpExchange::Kind::connection,
                    .to = std::move(to),
                    .options = {.timeout = timeout, .cure_when_absent = ""},
                    .handshake = handshake},
                   [done = std::move(done)](const Outcome<HttpResponse>& open) {
                       done(open ? Outcome<void>() : std::unexpected(open.error()));
                   });
}

}  // namespace grapevine::runtime
