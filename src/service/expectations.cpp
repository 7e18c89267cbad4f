#include "service/expectations.hpp"

#include "base/fields.hpp"
#include "service/notes.hpp"

namespace grapevine::service {

void fields(auto& coder, Of<ExpectedService> auto& service) {
    coder.varint("expected.needs", service.needs);
    time_field(coder, service.needs_ms);
    time_field(coder, service.lost_ms);
    std::int64_t unused_ms = 0;
    time_field(coder, unused_ms);
    time_field(coder, service.retired_ms);
    if (coder.has_rest(service.is_optional))
        coder.flag("expected.is_optional", service.is_optional);
}

void fields(auto& coder, Of<Retirement> auto& retirement) {
    time_field(coder, retirement.at_ms);
    coder.flag("retirement.is_automatic", retirement.is_automatic);
}

Bytes encode(const ExpectedService& service) {
    return encode_fields(service);
}
Bytes encode(const Retirement& retirement) {
    return encode_fields(retirement);
}

Result<ExpectedService> decode_expected(ByteView bytes) {
    return decode_beginning<ExpectedService>(bytes);
}
Result<Retirement> decode_retirement(ByteView bytes) {
    return decode_beginning<Retirement>(bytes);
}

}  // namespace grapevine::service
