#include "protocol/query/query.hpp"

#include "base/fields.hpp"
#include "base/limits.hpp"
#include "base/query_names.hpp"
#include "wire/limits.hpp"

namespace grapevine::protocol {

// Patience, name and its length, payload.
static_assert(varint_size(kQueryPatienceMax.count()) + 1 + kQueryNameBytesMax +
                  kQueryPayloadBytesMax <=
              kQuestionBytesMax);
static_assert(1 + kQueryAnswerBytesMax == kAnswerBytesMax);

void fields(auto& coder, Of<Query> auto& query) {
    coder.varint("query.patience", query.patience, kQueryPatienceMax.count());
    coder.sized("query.name", query.name, kQueryNameBytesMax, is_query_name);
    coder.rest("query.payload", query.payload);
    coder.require("query.payload", query.payload.size() <= kQueryPayloadBytesMax,
                  Error::Code::over_limit);
}

void fields(auto& coder, Of<QueryReply> auto& reply) {
    coder.fixed("reply.state", reply.state);
    coder.require("reply.state", reply.state <= QueryReply::State::busy, Error::Code::unsupported);
    coder.rest("reply.payload", reply.payload);
    coder.require("reply", reply.state == QueryReply::State::answered || reply.payload.empty());
    coder.require("reply.payload", reply.payload.size() <= kQueryAnswerBytesMax,
                  Error::Code::over_limit);
}

Result<Bytes> encode(const Query& query) {
    return try_encode_fields(query);
}
Result<Query> decode_query(ByteView bytes) {
    return decode_fields<Query>(bytes, "query");
}
Result<Bytes> encode(const QueryReply& reply) {
    return try_encode_fields(reply);
}
Result<QueryReply> decode_query_reply(ByteView bytes) {
    return decode_fields<QueryReply>(bytes, "reply");
}

}  // namespace grapevine::protocol
