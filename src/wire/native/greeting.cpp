#include "wire/native/greeting.hpp"

#include "base/fields.hpp"

namespace grapevine::wire::native {

void fields(auto& coder, Of<Greeting> auto& greeting) {
    coder.fixed("greeting.nonce", greeting.nonce);
    coder.fixed("greeting.echo", greeting.echo);
    coder.fixed("greeting.age", greeting.age_ms);
    coder.fixed("greeting.incarnation", greeting.incarnation);
    coder.fixed("greeting.verdict", greeting.verdict);
    coder.require("greeting.verdict", greeting.verdict <= Greeting::Verdict::receiver_keeps,
                  Error::Code::unsupported);
    coder.fixed("greeting.signature", greeting.signature);
}

Bytes encode_greeting(const Greeting& greeting) {
    return encode_fields(greeting);
}

Bytes encode_greeting_signed_part(const Greeting& greeting, Boot sender, Boot receiver) {
    Bytes text;
    Writer writer(text);
    writer.bytes(as_bytes("grapevine v1 greeting"));
    writer.integer(sender.value());
    writer.integer(receiver.value());
    write_fields(text, greeting);
    text.resize(text.size() - sizeof(Signature));
    return text;
}

Result<Greeting> decode_greeting(ByteView body) {
    return decode_fields<Greeting>(body, "greeting");
}

}  // namespace grapevine::wire::native
