// The static libstdc++ calls arc4random, which glibc has only since 2.36. With this definition the
// packaged program starts on 2.34.
#include <cerrno>
#include <cstdint>
#include <cstdlib>
#include <sys/random.h>

extern "C" std::uint32_t arc4random() noexcept {
    std::uint32_t value = 0;
    // Linux returns up to 256 bytes whole. The function cannot report an error; glibc aborts too.
    while (::getrandom(&value, sizeof value, 0) < 0) {
        if (errno != EINTR) std::abort();
    }
    return value;
}
