#pragma once

#include <array>
#include <cassert>
#include <cmath>
#include <concepts>
#include <cstdint>
#include <span>
#include <utility>
#include <vector>

#include "base/checksum.hpp"
#include "base/math.hpp"
#include "base/wide.hpp"

namespace grapevine {

/// Reproducible random numbers: xoshiro256** (Blackman and Vigna, 2018), seeded by splitmix64. The
/// distributions of <random> differ between standard libraries, so a seed would not give the same
/// run everywhere. Not for keys: those come from the operating system.
class Random {
public:
    explicit Random(std::uint64_t seed) {
        for (std::uint64_t& word : state_) {
            word = scatter(seed);
            seed += kSplitMixStep;
        }
    }

    [[nodiscard]] std::uint64_t next() {
        const std::uint64_t result = rotate(state_[1] * 5, 7) * 9;
        const std::uint64_t t = state_[1] << 17;
        state_[2] ^= state_[0];
        state_[3] ^= state_[1];
        state_[1] ^= state_[2];
        state_[0] ^= state_[3];
        state_[2] ^= t;
        state_[3] = rotate(state_[3], 45);
        return result;
    }

    /// Uniform in [0, bound). Lemire's multiplication with rejection: no modulo bias.
    [[nodiscard]] std::uint64_t below(std::uint64_t bound) {
        assert(bound > 0);
        const std::uint64_t threshold = (0 - bound) % bound;
        for (;;) {
            const Wide product = Wide::product(next(), bound);
            if (product.low >= threshold) return product.high;
        }
    }

    /// A number below a size is a size, also where sizes have 32 bits.
    [[nodiscard]] std::size_t below(std::same_as<std::size_t> auto bound) {
        return static_cast<std::size_t>(below(std::uint64_t{bound}));
    }

    /// Uniform in [0, 1), 53 bits.
    [[nodiscard]] double unit() { return static_cast<double>(next() >> 11) * 0x1.0p-53; }

    /// True with probability `p`; never for p <= 0, always for p >= 1.
    [[nodiscard]] bool chance(double p) { return unit() < p; }

    /// Exponential with the given mean. Never negative, below 40 means.
    [[nodiscard]] double exponential(double mean) { return -mean * math::log1p(-unit()); }

    template <typename T>
    void shuffle(std::span<T> items) {
        for (std::size_t count = items.size(); count > 1; --count) {
            std::swap(items[count - 1], items[below(count)]);
        }
    }

    /// A new generator, independent of this one and of its other forks.
    [[nodiscard]] Random fork() { return Random(next()); }

private:
    static constexpr std::uint64_t rotate(std::uint64_t x, int k) {
        return (x << k) | (x >> (64 - k));
    }

    std::array<std::uint64_t, 4> state_{};
};

}  // namespace grapevine
