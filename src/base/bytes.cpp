#include "base/bytes.hpp"

#include <algorithm>
#include <array>
#include <boost/algorithm/hex.hpp>

#include "base/text.hpp"

namespace grapevine {
namespace {

struct Base64Alphabet {
    static constexpr std::uint8_t kForeign = 0xff;

    constexpr explicit Base64Alphabet(std::string_view all) : letters(all.data()) {
        values.fill(kForeign);
        for (std::uint8_t value = 0; value < 64; ++value)
            values[static_cast<std::uint8_t>(all[value])] = value;
    }
    [[nodiscard]] std::uint32_t value_of(char letter) const {
        return values[static_cast<std::uint8_t>(letter)];
    }

    const char* letters;
    std::array<std::uint8_t, 256> values{};
};

constexpr Base64Alphabet kUrlAlphabet(
    "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_");
constexpr Base64Alphabet kAlphabet(
    "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/");

std::string encode64(ByteView bytes, const Base64Alphabet& alphabet) {
    std::string text((bytes.size() + 2) / 3 * 4, '\0');
    const auto encode = [letters = alphabet.letters](const std::uint8_t* in, char* out) {
        const int group = in[0] << 16 | in[1] << 8 | in[2];
        out[0] = letters[group >> 18];
        out[1] = letters[group >> 12 & 63];
        out[2] = letters[group >> 6 & 63];
        out[3] = letters[group & 63];
    };
    char* next = text.data();
    for (; bytes.size() >= 3; bytes = bytes.subspan(3), next += 4) encode(bytes.data(), next);
    if (!bytes.empty()) {
        const std::array<std::uint8_t, 3> last{bytes[0],
                                               bytes.size() > 1 ? bytes[1] : std::uint8_t{0}, 0};
        encode(last.data(), next);
        text.resize(text.size() - 3 + bytes.size());
    }
    return text;
}

Result<Bytes> decode64(std::string_view text, const Base64Alphabet& alphabet) {
    if (text.size() % 4 == 1) {
        return std::unexpected(
            Error{Error::Code::truncated, "base64", static_cast<std::uint32_t>(text.size())});
    }
    Bytes bytes(text.size() * 3 / 4);
    std::uint8_t* out = bytes.data();
    std::size_t index = 0;
    for (; index + 4 <= text.size(); index += 4) {
        const char* const in = text.data() + index;
        const std::uint32_t first = alphabet.value_of(in[0]);
        const std::uint32_t second = alphabet.value_of(in[1]);
        const std::uint32_t third = alphabet.value_of(in[2]);
        const std::uint32_t fourth = alphabet.value_of(in[3]);
        if ((first | second | third | fourth) == Base64Alphabet::kForeign) break;
        *out++ = static_cast<std::uint8_t>(first << 2 | second >> 4);
        *out++ = static_cast<std::uint8_t>(second << 4 | third >> 2);
        *out++ = static_cast<std::uint8_t>(third << 6 | fourth);
    }
    // What remains is an incomplete group, or begins with a group that has a foreign letter.
    std::uint32_t group = 0;
    int bits = 0;
    for (; index < text.size(); ++index) {
        const std::uint32_t value = alphabet.value_of(text[index]);
        if (value == Base64Alphabet::kForeign) {
            return std::unexpected(
                Error{Error::Code::malformed, "base64", static_cast<std::uint32_t>(index)});
        }
        group = (group << 6) | value;
        bits += 6;
        if (bits >= 8) {
            bits -= 8;
            *out++ = static_cast<std::uint8_t>(group >> bits);
        }
    }
    // The remaining bits must be zero. Otherwise two texts would decode to the same bytes.
    if ((group & ((1U << bits) - 1)) != 0) {
        return std::unexpected(
            Error{Error::Code::malformed, "base64", static_cast<std::uint32_t>(text.size())});
    }
    return bytes;
}

}  // namespace

bool is_plain(std::string_view text) {
    return std::ranges::none_of(text, [](char letter) {
        const auto byte = static_cast<unsigned char>(letter);
        return byte < 0x20 || byte == 0x7f;
    });
}

bool is_plain_name(std::string_view text) {
    return !text.empty() && is_plain(text);
}

std::string to_hex(ByteView bytes) {
    std::string text(bytes.size() * 2, '\0');
    boost::algorithm::hex_lower(bytes.begin(), bytes.end(), text.data());
    return text;
}

Result<Bytes> from_hex(std::string_view text) {
    if (text.size() % 2 != 0) {
        return std::unexpected(
            Error{Error::Code::truncated, "hex", static_cast<std::uint32_t>(text.size())});
    }
    Bytes bytes;
    bytes.reserve(text.size() / 2);
    for (std::size_t index = 0; index < text.size(); index += 2) {
        // Boost's `unhex` throws, which the browser's build cannot.
        const auto byte = parse_number<std::uint8_t>(text.substr(index, 2), 16);
        if (!byte) {
            return std::unexpected(
                Error{Error::Code::malformed, "hex", static_cast<std::uint32_t>(index)});
        }
        bytes.push_back(*byte);
    }
    return bytes;
}

std::string to_base64url(ByteView bytes) {
    return encode64(bytes, kUrlAlphabet);
}

Result<Bytes> from_base64url(std::string_view text) {
    return decode64(text, kUrlAlphabet);
}

std::string to_base64(ByteView bytes) {
    std::string text = encode64(bytes, kAlphabet);
    while (text.size() % 4 != 0) text += '=';
    return text;
}

Result<Bytes> from_base64(std::string_view text) {
    if (text.size() % 4 != 0) {
        return std::unexpected(
            Error{Error::Code::truncated, "base64", static_cast<std::uint32_t>(text.size())});
    }
    for (int padding = 0; padding < 2 && text.ends_with('='); ++padding) text.remove_suffix(1);
    return decode64(text, kAlphabet);
}

}  // namespace grapevine
