#pragma once

#include <algorithm>
#include <array>
#include <bit>
#include <cassert>
#include <concepts>
#include <cstdint>
#include <cstring>
#include <limits>
#include <optional>
#include <span>
#include <string_view>
#include <type_traits>
#include <utility>
#include <variant>
#include <vector>

#include "base/bytes.hpp"
#include "base/error.hpp"
#include "base/reader.hpp"

// A binary format is defined once, by a function that lists its fields:
//
//     void fields(auto& coder, Of<Nack> auto& nack) {
//         coder.fixed("nack.sequence", nack.sequence);
//     }
//
// Called with a `FieldReader` it decodes, with a `FieldWriter` it encodes, with a `FieldCounter` it
// adds up the encoded size. All have the same functions. The text in front of a value is the name
// of the field in errors, and static.
//
// The first error is reported. After it a reader behaves as if the input had ended, and leaves
// values unchanged. So `fields` does not check for errors, but must work with default values.
namespace grapevine {

/// `Message` or `const Message`: only a reader changes the value.
template <typename T, typename Message>
concept Of = std::same_as<std::remove_const_t<T>, Message>;

inline constexpr std::size_t kNoCountMax = std::numeric_limits<std::size_t>::max();

/// The unsigned integer that encodes a number, enumerator, identifier or duration.
template <typename T>
constexpr auto to_bits(T value) {
    if constexpr (std::is_enum_v<T>) {
        return to_bits(std::to_underlying(value));
    } else if constexpr (std::is_floating_point_v<T>) {
        return std::bit_cast<std::conditional_t<sizeof(T) == 4, std::uint32_t, std::uint64_t>>(
            value);
    } else if constexpr (std::is_integral_v<T>) {
        return static_cast<std::make_unsigned_t<T>>(value);
    } else if constexpr (requires { value.count(); }) {
        return to_bits(value.count());
    } else {
        return value.value();
    }
}

template <typename T>
using Bits = decltype(to_bits(T{}));

template <typename T>
constexpr T from_bits(Bits<T> bits) {
    if constexpr (std::is_floating_point_v<T>) {
        return std::bit_cast<T>(bits);
    } else if constexpr (requires(T value) { value.count(); }) {
        return T(static_cast<typename T::rep>(bits));
    } else {
        return static_cast<T>(bits);
    }
}

/// The largest value that `T` can hold, for `varint`.
template <typename T>
inline constexpr std::uint64_t kBitsMax = std::numeric_limits<Bits<T>>::max();

constexpr bool any_text(std::string_view) {
    return true;
}

class FieldReader {
public:
    explicit FieldReader(ByteView bytes) : reader_(bytes) {}

    /// A number at its full width, big endian.
    template <typename T>
    void fixed(std::string_view field, T& value) {
        if (const auto bits = take(reader_.integer<Bits<T>>(field))) value = from_bits<T>(*bits);
    }
    template <std::size_t Size>
    void fixed(std::string_view field, std::array<std::uint8_t, Size>& value) {
        if (const auto view = take(reader_.bytes(Size, field))) {
            std::ranges::copy(*view, value.begin());
        }
    }
    /// One byte, 0 or 1.
    void flag(std::string_view field, bool& value) {
        std::uint8_t byte = value ? 1 : 0;
        fixed(field, byte);
        require(field, byte <= 1);
        value = byte == 1;
    }
    /// A number that is usually small; `over_limit` above `max`.
    template <typename T>
    void varint(std::string_view field, T& value, std::uint64_t max = kBitsMax<T>) {
        const auto bits = take(reader_.varint(field));
        if (!bits) return;
        if (*bits > max) return refuse(Error::Code::over_limit, field);
        value = from_bits<T>(static_cast<Bits<T>>(*bits));
    }
    /// A byte with this value; another one is `unsupported`.
    void constant(std::string_view field, std::uint8_t value) {
        std::uint8_t byte = value;
        fixed(field, byte);
        require(field, byte == value, Error::Code::unsupported);
    }

    /// A text or bytes, preceded by their length.
    template <typename Text>
    void sized(std::string_view field, Text& text, std::size_t max,
               bool (*is_valid)(std::string_view) = any_text) {
        const ByteView view = sized_view(field, max);
        if (!is_sound()) return;
        require(field, is_valid(as_text(view)));
        // A string would copy iterators of bytes into a temporary one first.
        const auto* const first = reinterpret_cast<const typename Text::value_type*>(view.data());
        text.assign(first, first + view.size());
    }
    /// The same without a copy; empty after an error.
    ByteView sized_view(std::string_view field, std::size_t max) {
        return take(reader_.sized_bytes(max, field)).value_or(ByteView{});
    }
    /// A value with `fields` of its own, preceded by its length.
    template <typename Value>
    void sized_fields(std::string_view field, Value& value) {
        FieldReader inner(sized_view(field, kNoCountMax));
        fields(inner, value);
        if (const auto read = inner.finish(field); !read) refuse(read.error());
    }
    /// `size` bytes without a length in front.
    template <typename Text>
    void bytes(std::string_view field, Text& text, std::size_t size) {
        if (const auto view = take(reader_.bytes(size, field))) {
            text.assign(view->begin(), view->end());
        }
    }
    /// All bytes that follow.
    void rest(std::string_view field, Bytes& value) { bytes(field, value, reader_.remaining()); }
    /// The same without a copy; empty after an error.
    ByteView rest_view(std::string_view field) {
        return take(reader_.bytes(reader_.remaining(), field)).value_or(ByteView{});
    }

    /// A list, preceded by its length in one byte. `each` lists the fields of an item.
    template <typename Item>
    void list(std::string_view field, std::vector<Item>& items, std::size_t max, auto each) {
        std::uint8_t count = 0;
        fixed(field, count);
        read_items(field, items, count, max, each);
    }
    /// The same with a varint as length. An item has at least one byte.
    template <typename Item>
    void long_list(std::string_view field, std::vector<Item>& items, std::size_t max, auto each) {
        std::uint64_t count = 0;
        varint(field, count);
        read_items(field, items, count, max, each);
    }
    /// A list that ends where the input does.
    template <typename Item>
    void rest_list(std::string_view field, std::vector<Item>& items, std::size_t max, auto each) {
        while (!reader_.at_end()) {
            if (items.size() == max) return refuse(Error::Code::over_limit, field);
            each(items.emplace_back());
        }
    }
    /// Whether an optional last part exists. A writer returns `is_written`.
    [[nodiscard]] bool has_rest(bool /*is_written*/) const { return !reader_.at_end(); }

    /// A rule of the format.
    void require(std::string_view field, bool holds, Error::Code code = Error::Code::malformed) {
        if (!holds) refuse(code, field);
    }
    /// Sets a value that `fields` has calculated from others. A writer does nothing.
    template <typename T>
    void store(T& target, std::type_identity_t<T> value) {
        target = std::move(value);
    }
    /// Makes `variant` hold alternative `index`. An index above the last changes nothing.
    template <typename... Alternatives>
    void choose(std::variant<Alternatives...>& variant, std::size_t index) {
        [&]<std::size_t... Index>(std::index_sequence<Index...>) {
            ((index == Index ? void(variant.template emplace<Index>()) : void()), ...);
        }(std::index_sequence_for<Alternatives...>());
    }

    [[nodiscard]] bool is_sound() const { return !error_; }
    /// False if rules need not be checked. For rules that take time or need valid values.
    [[nodiscard]] bool wants_rules() const { return is_sound(); }
    [[nodiscard]] std::uint32_t position() const { return reader_.position(); }
    void refuse(const Error& error) {
        if (!error_) error_ = error;
        reader_ = Reader(ByteView{});
    }

    /// The first error.
    [[nodiscard]] const std::optional<Error>& error() const { return error_; }
    /// The first error, or `malformed` if bytes remain after the last field.
    [[nodiscard]] Result<void> finish(std::string_view format) const {
        if (error_) return std::unexpected(*error_);
        return reader_.expect_end(format);
    }

private:
    void refuse(Error::Code code, std::string_view field) {
        refuse(Error{code, field, reader_.position()});
    }

    template <typename T>
    std::optional<T> take(const Result<T>& result) {
        if (result) return *result;
        refuse(result.error());
        return std::nullopt;
    }

    template <typename Item>
    void read_items(std::string_view field, std::vector<Item>& items, std::uint64_t count,
                    std::size_t max, auto& each) {
        if (count > max) return refuse(Error::Code::over_limit, field);
        if (count > reader_.remaining()) return refuse(Error::Code::truncated, field);
        items.reserve(static_cast<std::size_t>(count));
        for (; count > 0 && is_sound(); --count) each(items.emplace_back());
    }

    Reader reader_;
    std::optional<Error> error_;
};

template <typename Value>
std::size_t size_of_fields(const Value& value);

/// Has the functions of `Writer`, and only counts the bytes.
class ByteCounter {
public:
    template <std::unsigned_integral T>
    void integer(T /*value*/) {
        size_ += sizeof(T);
    }
    void varint(std::uint64_t value) { size_ += varint_size(value); }
    void bytes(ByteView view) { skip(view.size()); }
    void skip(std::size_t size) { size_ += size; }
    [[nodiscard]] std::size_t size() const { return size_; }

private:
    std::size_t size_ = 0;
};

/// Has the functions of `Writer`, and fills bytes that exist already, which is faster.
class ByteFiller {
public:
    explicit ByteFiller(std::span<std::uint8_t> out) : rest_(out) {}

    template <std::unsigned_integral T>
    void integer(T value) {
        if constexpr (std::endian::native == std::endian::little) value = std::byteswap(value);
        std::memcpy(next(sizeof(T)), &value, sizeof(T));
    }
    void varint(std::uint64_t value) {
        for (; value >= 0x80; value >>= 7) integer(static_cast<std::uint8_t>(value | 0x80));
        integer(static_cast<std::uint8_t>(value));
    }
    void bytes(ByteView view) {
        if (!view.empty()) std::memcpy(next(view.size()), view.data(), view.size());
    }
    [[nodiscard]] bool is_full() const { return rest_.empty(); }

private:
    std::uint8_t* next(std::size_t count) {
        assert(count <= rest_.size());
        return std::exchange(rest_, rest_.subspan(count)).data();
    }

    std::span<std::uint8_t> rest_;
};

/// Writes to `Output`: a `Writer`, a `ByteFiller` or a `ByteCounter`. Unless it only counts, it
/// also notes the first value that a `FieldReader` would refuse.
template <typename Output>
class FieldOutput {
public:
    explicit FieldOutput(Output output) : output_(output) {}

    template <typename T>
    void fixed(std::string_view /*field*/, const T& value) {
        output_.integer(to_bits(value));
    }
    template <std::size_t Size>
    void fixed(std::string_view /*field*/, const std::array<std::uint8_t, Size>& value) {
        output_.bytes(value);
    }
    void flag(std::string_view /*field*/, bool value) { output_.integer(std::uint8_t{value}); }
    template <typename T>
    void varint(std::string_view field, const T& value, std::uint64_t max = kBitsMax<T>) {
        const std::uint64_t bits = to_bits(value);
        require(field, bits <= max, Error::Code::over_limit);
        output_.varint(bits);
    }
    void constant(std::string_view /*field*/, std::uint8_t value) { output_.integer(value); }

    template <typename Text>
    void sized(std::string_view field, const Text& text, std::size_t max,
               bool (*is_valid)(std::string_view) = any_text) {
        require(field, text.size() <= max, Error::Code::over_limit);
        if constexpr (kLooksAtRules) require(field, is_valid(as_text(view_of(text))));
        output_.varint(text.size());
        output_.bytes(view_of(text));
    }
    void sized_fields(std::string_view /*field*/, const auto& value) {
        const std::size_t size = size_of_fields(value);
        output_.varint(size);
        if constexpr (kLooksAtRules) {
            fields(*this, value);
        } else {
            output_.skip(size);
        }
    }
    void bytes(std::string_view field, const auto& text, std::size_t size) {
        require(field, text.size() == size);
        output_.bytes(view_of(text));
    }
    void rest(std::string_view /*field*/, ByteView value) { output_.bytes(value); }

    void list(std::string_view field, const auto& items, std::size_t max, auto each) {
        output_.integer(static_cast<std::uint8_t>(items.size()));
        rest_list(field, items, max, each);
    }
    void long_list(std::string_view field, const auto& items, std::size_t max, auto each) {
        output_.varint(items.size());
        rest_list(field, items, max, each);
    }
    void rest_list(std::string_view field, const auto& items, std::size_t max, auto each) {
        require(field, items.size() <= max, Error::Code::over_limit);
        for (const auto& item : items) each(item);
    }
    [[nodiscard]] bool has_rest(bool is_written) const { return is_written; }

    void require(std::string_view field, bool holds, Error::Code code = Error::Code::malformed) {
        if constexpr (kLooksAtRules) {
            if (!holds && !error_) error_ = Error{code, field, 0};
        }
    }
    void store(const auto& /*target*/, const auto& /*value*/) {}
    void choose(const auto& /*variant*/, std::size_t /*index*/) {}

    [[nodiscard]] bool wants_rules() const { return kLooksAtRules && !error_; }
    /// The first broken rule.
    [[nodiscard]] const std::optional<Error>& error() const { return error_; }
    [[nodiscard]] const Output& output() const { return output_; }

private:
    static constexpr bool kLooksAtRules = !std::same_as<Output, ByteCounter>;

    static ByteView view_of(const auto& text) {
        return {reinterpret_cast<const std::uint8_t*>(text.data()), text.size()};
    }

    Output output_;
    std::optional<Error> error_;
};

using FieldWriter = FieldOutput<Writer>;
using FieldFiller = FieldOutput<ByteFiller>;
using FieldCounter = FieldOutput<ByteCounter>;

/// How many bytes `encode_fields` will write.
template <typename Value>
std::size_t size_of_fields(const Value& value) {
    FieldCounter counter{ByteCounter()};
    fields(counter, value);
    return counter.output().size();
}

/// Appends the bytes of a value. Returns the first rule that it breaks, if any.
template <typename Value>
std::optional<Error> write_fields(Bytes& out, const Value& value) {
    FieldWriter writer{Writer(out)};
    fields(writer, value);
    return writer.error();
}

/// The bytes of a value, or the first rule that it breaks. `over_limit` above `bytes_max`.
template <typename Value>
Result<Bytes> try_encode_fields(const Value& value, std::size_t bytes_max = kNoCountMax) {
    Bytes bytes;
    if (const auto error = write_fields(bytes, value)) return std::unexpected(*error);
    if (bytes.size() > bytes_max) return std::unexpected(Error{Error::Code::over_limit, "size"});
    return bytes;
}

/// Asserts that the value keeps all rules of its format. If a user or a stored row can break one,
/// use `try_encode_fields`.
template <typename Value>
Bytes encode_fields(const Value& value) {
    Bytes bytes;
    [[maybe_unused]] const auto error = write_fields(bytes, value);
    assert(!error);
    return bytes;
}

/// Refuses truncated input, bytes after the last field, and values that break a rule.
template <typename Value>
Result<Value> decode_fields(ByteView bytes, std::string_view format) {
    FieldReader reader(bytes);
    Value value;
    fields(reader, value);
    GV_TRY_VOID(reader.finish(format));
    return value;
}

/// The same for formats to which later releases may add fields at the end.
template <typename Value>
Result<Value> decode_beginning(ByteView bytes) {
    FieldReader reader(bytes);
    Value value;
    fields(reader, value);
    if (const auto& error = reader.error()) return std::unexpected(*error);
    return value;
}

}  // namespace grapevine
