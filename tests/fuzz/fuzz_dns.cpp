#include <cassert>

#include "dns/testing.hpp"

// The input is a DNS message, and also every text that another member can choose. Each answer must
// be well formed, and no larger than the question if another host asks over UDP.
extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
    using namespace grapevine;
    using namespace dns::testing;
    using Way = dns::Responder::Way;
    const ByteView message(data, size);
    const std::string text(as_text(message).substr(0, kServiceValueBytesMax));
    Bench bench;
    bench.services->add_host(2).name = "h" + text;
    bench.services->add("web", 1).tags = {"blue", text};
    bench.services->add("web", 2).metadata = {{text, text}};
    bench.services->add("web", 2, text);
    for (const Endpoint& from : {kHere, kNeighbour}) {
        const Bytes bytes = bench.answer(message, from, Way::udp);
        assert(from == kHere || bytes.size() <= size);
        if (!bytes.empty())
            assert(Answer(bytes).bytes.size() <= dns::read_question(message)->datagram_bytes);
    }
    for (const dns::Type type : {dns::Type::srv, dns::Type::txt}) {
        const Answer answer(bench.answer(question_of("web.service.consul", type), kHere, Way::tcp));
        assert(!answer.records.empty());
    }
    return 0;
}
