// A library for LD_PRELOAD that counts the calls of glibc's allocator, which operator new uses too.
// The count is the first eight bytes of the file that ALLOCATIONS_FILE names, so that another
// process can read it at any time.

#include <atomic>
#include <cerrno>
#include <cstdint>
#include <cstdio>
#include <cstdlib>
#include <fcntl.h>
#include <sys/mman.h>
#include <unistd.h>

namespace {

using Counter = std::atomic<std::uint64_t>;

/// Other libraries allocate before the file is mapped.
constinit Counter early{0};
constinit Counter* counter = &early;

[[gnu::constructor]] void map_counter() {
    const char* path = std::getenv("ALLOCATIONS_FILE");
    const int file = path == nullptr ? -1 : open(path, O_RDWR | O_CREAT | O_CLOEXEC, 0600);
    void* mapped = MAP_FAILED;
    if (file >= 0 && ftruncate(file, sizeof(Counter)) == 0) {
        mapped = mmap(nullptr, sizeof(Counter), PROT_READ | PROT_WRITE, MAP_SHARED, file, 0);
    }
    if (mapped == MAP_FAILED) {
        std::perror("ALLOCATIONS_FILE must name a file that can be written");
        _exit(1);
    }
    close(file);
    counter = static_cast<Counter*>(mapped);
}

void* counted(void* memory) {
    counter->fetch_add(1, std::memory_order_relaxed);
    return memory;
}

}  // namespace

// glibc's headers give the parameters reserved names.
// NOLINTBEGIN(readability-inconsistent-declaration-parameter-name)
extern "C" {

void* __libc_malloc(std::size_t bytes);
void* __libc_calloc(std::size_t count, std::size_t bytes);
void* __libc_realloc(void* memory, std::size_t bytes);
void* __libc_memalign(std::size_t alignment, std::size_t bytes);

void* malloc(std::size_t bytes) noexcept {
    return counted(__libc_malloc(bytes));
}

void* calloc(std::size_t count, std::size_t bytes) noexcept {
    return counted(__libc_calloc(count, bytes));
}

void* realloc(void* memory, std::size_t bytes) noexcept {
    return counted(__libc_realloc(memory, bytes));
}

void* memalign(std::size_t alignment, std::size_t bytes) noexcept {
    return counted(__libc_memalign(alignment, bytes));
}

void* aligned_alloc(std::size_t alignment, std::size_t bytes) noexcept {
    return memalign(alignment, bytes);
}

int posix_memalign(void** memory, std::size_t alignment, std::size_t bytes) noexcept {
    void* allocated = memalign(alignment, bytes);
    if (allocated == nullptr) return ENOMEM;
    *memory = allocated;
    return 0;
}
}
// NOLINTEND(readability-inconsistent-declaration-parameter-name)
