#pragma once

#include <array>
#include <cstdint>

#include "base/size.hpp"

namespace grapevine::crypto {

/// Remembers the received counters of one sender, so that repeated datagrams are refused: a sliding
/// window of 1,024 bits.
///
/// Source: the window of IPsec (RFC 6479: shift by whole words, so that a step costs no loop over
/// the bits), sized like WireGuard's. Datagrams may come late or in another order by less than the
/// window; what is older is refused, seen or not.
///
/// Call `check` before the seal is opened, because it is cheaper, and `commit` only after the
/// datagram is authenticated; otherwise a forged counter would move the window. 152 bytes.
class ReplayWindow {
public:
    static constexpr std::uint64_t kWindow = 1024;

    /// True if `counter` is new: above everything seen, or within the window and not seen. The
    /// highest counter of 64 bits is never new; a sender stops before it.
    [[nodiscard]] bool check(std::uint64_t counter) const;

    /// So far below the highest counter that the window does not cover it.
    [[nodiscard]] bool is_behind(std::uint64_t counter) const {
        return counter < next_ && next_ - counter > kWindow;
    }

    /// Marks `counter` as seen. It has passed `check`.
    void commit(std::uint64_t counter);

    /// Marks all counters up to and including `counter` as seen.
    void start_at(std::uint64_t counter);

    /// One above the highest seen; 0 before the first.
    [[nodiscard]] std::uint64_t next() const { return next_; }

private:
    /// One word more than the window has: the newest word is only partly above the window's end.
    static constexpr std::size_t kWords = kWindow / 64 + 1;

    static std::size_t word_of(std::uint64_t counter) { return to_size((counter / 64) % kWords); }
    static std::uint64_t bit_of(std::uint64_t counter) { return std::uint64_t{1} << counter % 64; }

    std::uint64_t next_ = 0;
    std::array<std::uint64_t, kWords> seen_{};
};

}  // namespace grapevine::crypto
