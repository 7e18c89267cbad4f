#include "client/gossiperl/datagram_size.hpp"

#include <variant>

#include "wire/gossiperl/codec.hpp"

namespace grapevine::client {

using wire::gossiperl::Application;

std::size_t datagram_bytes(const wire::gossiperl::Letter& letter) {
    constexpr std::size_t kBlockBytes = 16;
    const auto* application = std::get_if<Application>(&letter.message);
    const std::size_t plaintext_bytes = application != nullptr
                                            ? application->envelope->size()
                                            : wire::gossiperl::encode(letter).size();
    // The initial vector, and whole blocks: the padding of PKCS#7 has at least one byte.
    return kBlockBytes + (plaintext_bytes / kBlockBytes + 1) * kBlockBytes;
}

}  // namespace grapevine::client
