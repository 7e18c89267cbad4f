#include <cassert>
#include <set>

#include "runtime/grpc/grpc_responder.hpp"
#include "runtime/grpc/health.hpp"
#include "xds/testing.hpp"

// The input is a request of xDS, a name, and the address of an instance. Then it is the body of a
// call, and the frames of HTTP/2 that follow it. No list may have an address twice, and nothing may
// be left of a client whose connection has ended.
extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
    using namespace grapevine;
    using namespace xds::testing;
    using runtime::GrpcResponder;
    using runtime::Http2Session;
    const std::string input(as_text(ByteView(data, size)));
    Bench bench;
    bench.services->add("web", 1, "10.0.0.1");
    bench.services->add("web", 2, input.substr(0, kServiceValueBytesMax));
    bench.send(input);
    for (const Response& response : bench.send(request_of(xds::Type::assignment, {"web", input}))) {
        const Texts& all = response.addresses;
        assert(std::set(all.begin(), all.end()).size() == all.size());
    }
    bench.send(input);
    std::vector<control::Condition> conditions;
    bench.server.add_conditions(conditions);
    bench.server.close(1);

    GrpcResponder responder(xds::kPath,
                            {[&](GrpcResponder::Stream stream) { bench.server.open(stream, {}); },
                             [&](GrpcResponder::Stream stream, std::string_view message) {
                                 bench.send(std::string(message), stream);
                             },
                             [&](GrpcResponder::Stream stream) { bench.server.close(stream); }});
    const auto client = Http2Session::open(Http2Session::Role::client, {}).value();
    const runtime::HttpHeaders head = {{":method", "POST"},
                                       {":scheme", "http"},
                                       {":authority", "a"},
                                       {":path", std::string(xds::kPath)}};
    for (const std::string& body : {runtime::grpc_body_of(input), input})
        client->request({head, body, {}, true}).value();
    for (const std::string& bytes : {client->take_output().value(), input}) {
        responder.receive(bytes);
        responder.send(1, input);
        (void)responder.take_output();
    }
    responder.drop_calls();
    assert(bench.server.streams() == 0 && bench.server.targets() == 0);
    assert(bench.services->all_readers->empty());
    return 0;
}
