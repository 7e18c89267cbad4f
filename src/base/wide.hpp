#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>

// Integers that are wider than the processor's.
namespace grapevine {

/// An unsigned integer of 128 bits, which compilers for 32-bit processors lack. It wraps around.
struct Wide {
    std::uint64_t high = 0;
    std::uint64_t low = 0;

    static constexpr Wide product(std::uint64_t a, std::uint64_t b) {
#ifdef __SIZEOF_INT128__
        __extension__ const auto whole = static_cast<unsigned __int128>(a) * b;
        return {static_cast<std::uint64_t>(whole >> 64U), static_cast<std::uint64_t>(whole)};
#else
        return product_by_halves(a, b);
#endif
    }

    static constexpr Wide product_by_halves(std::uint64_t a, std::uint64_t b) {
        constexpr std::uint64_t kHalf = 0xffffffff;
        const std::uint64_t first = (a >> 32U) * (b & kHalf) + ((a & kHalf) * (b & kHalf) >> 32U);
        const std::uint64_t second = (a & kHalf) * (b >> 32U) + (first & kHalf);
        return {(a >> 32U) * (b >> 32U) + (first >> 32U) + (second >> 32U), a * b};
    }

    [[nodiscard]] constexpr double to_double() const {
        return static_cast<double>(high) * 0x1p64 + static_cast<double>(low);
    }

    friend constexpr Wide operator+(Wide a, Wide b) {
        return {a.high + b.high + (a.low + b.low < a.low ? 1 : 0), a.low + b.low};
    }
    friend constexpr Wide operator-(Wide a, Wide b) {
        return {a.high - b.high - (a.low < b.low ? 1 : 0), a.low - b.low};
    }
    friend constexpr Wide operator*(Wide a, std::uint64_t b) {
        return product(a.low, b) + Wide{a.high * b, 0};
    }
    friend constexpr bool operator==(Wide, Wide) = default;
};

/// A number as a size; the largest size if it does not fit. A cast would make 0 of 4 GiB.
constexpr std::size_t clamped_size(std::uint64_t number) {
    return static_cast<std::size_t>(std::min<std::uint64_t>(number, SIZE_MAX));
}

}  // namespace grapevine
