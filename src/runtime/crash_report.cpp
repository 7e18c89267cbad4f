#include "runtime/crash_report.hpp"

#include <algorithm>
#include <array>
#include <atomic>
#include <chrono>
#include <csignal>
#include <cstdint>
#include <fmt/format.h>
#include <link.h>
#include <string_view>
#include <unistd.h>
#include <unwind.h>
#include <utility>
#include <vector>

#include "runtime/clock.hpp"
#include "runtime/limits.hpp"
#include "runtime/log.hpp"

// The handlers allocate nothing and take no lock of ours. Only the compiler's unwinder is not
// certain to be safe in them: it can fault on a damaged stack, and before glibc 2.35 it takes a
// lock of the loader. So a second fault, or an alarm, writes the line as far as it is known.
namespace grapevine::runtime {
namespace {

constexpr std::array<std::pair<int, std::string_view>, 6> kCrashSignals = {{{SIGSEGV, "SIGSEGV"},
                                                                            {SIGBUS, "SIGBUS"},
                                                                            {SIGILL, "SIGILL"},
                                                                            {SIGFPE, "SIGFPE"},
                                                                            {SIGABRT, "SIGABRT"},
                                                                            {SIGTRAP, "SIGTRAP"}}};
/// For unwinding, and again for writing to a pipe that nobody reads. Nothing special in this value.
constexpr unsigned kCrashStepSeconds = 3;
/// Three nested signals with up to 12 KiB of registers each, and the unwinder.
constexpr std::size_t kCrashStackBytes = std::size_t{64} * 1024;

/// The code of the program or of one library.
struct CodeRange {
    std::string_view library;  ///< Empty for the program.
    std::uintptr_t base;
    std::uintptr_t begin;
    std::uintptr_t end;
};

struct CrashState {
    std::vector<CodeRange> code;
    CrashStack main_stack;
    std::atomic<int> signal_number = 0;
    std::atomic<bool> is_writing = false;
    std::array<std::uintptr_t, kCrashFramesMax> frames{};
    std::atomic<std::size_t> frame_count = 0;
};
CrashState* g_crash = nullptr;  // Never destroyed: destructors can crash too.
thread_local bool g_is_crashed_thread = false;

int note_code(dl_phdr_info* object, std::size_t /*size*/, void* /*unused*/) {
    // The program is the first object.
    std::string_view name = g_crash->code.empty() ? "" : object->dlpi_name;
    name.remove_prefix(name.rfind('/') + 1);
    for (int index = 0; index < object->dlpi_phnum; ++index) {
        const auto& segment = object->dlpi_phdr[index];
        if (segment.p_type != PT_LOAD || (segment.p_flags & PF_X) == 0) continue;
        const std::uintptr_t begin = object->dlpi_addr + segment.p_vaddr;
        g_crash->code.push_back({name, object->dlpi_addr, begin, begin + segment.p_memsz});
    }
    return 0;
}

_Unwind_Reason_Code note_frame(_Unwind_Context* context, void* /*unused*/) {
    int is_interrupted = 0;
    const std::uintptr_t address = _Unwind_GetIPInfo(context, &is_interrupted);
    if (g_crash->frame_count == kCrashFramesMax || address == 0) return _URC_END_OF_STACK;
    // A return address can belong to the next line or function; the byte before it is the call.
    g_crash->frames[g_crash->frame_count++] = is_interrupted != 0 ? address : address - 1;
    return _URC_NO_REASON;
}

class CrashLine {
public:
    template <typename... Values>
    void add(fmt::format_string<Values...> text, Values&&... values) {
        const std::size_t room = bytes_.size() - size_;
        const auto added =
            fmt::format_to_n(bytes_.data() + size_, room, text, std::forward<Values>(values)...);
        size_ += std::min(added.size, room);
    }

    /// As the log writes it, but without gmtime_r, which takes a lock.
    void add_time() {
        namespace chrono = std::chrono;
        const chrono::milliseconds now(wall_now().unix_ms);
        const auto days = chrono::floor<chrono::days>(now);
        const chrono::year_month_day date{chrono::sys_days(days)};
        const chrono::hh_mm_ss time(now - days);
        add("{}-{:02}-{:02}T{:02}:{:02}:{:02}.{:03}Z", static_cast<int>(date.year()),
            static_cast<unsigned>(date.month()), static_cast<unsigned>(date.day()),
            time.hours().count(), time.minutes().count(), time.seconds().count(),
            time.subseconds().count());
    }

    void add_address(std::uintptr_t address) {
        for (const CodeRange& code : g_crash->code) {
            if (address < code.begin || address >= code.end) continue;
            return add(" {}{}{:#x}", code.library, code.library.empty() ? "" : "+",
                       address - code.base);
        }
        add(" unknown");
    }

    void write() const {
        [[maybe_unused]] const auto written = ::write(STDERR_FILENO, bytes_.data(), size_);
    }

private:
    std::array<char, 4096> bytes_{};  // A pipe takes so many in one piece.
    std::size_t size_ = 0;
};

void write_crash_line() {
    const bool is_json = log::configured_format() == log::Format::json;
    CrashLine line;
    line.add("{}", is_json ? R"({"time":")" : "");
    line.add_time();
    line.add("{}", is_json ? R"(","level":"error","area":"crash","message":")" : " error crash: ");
    for (const auto& [number, name] : kCrashSignals) {
        if (number == g_crash->signal_number)
            line.add("grapevine {} has crashed with {}", GRAPEVINE_VERSION, name);
    }
    line.add("; please report this line; stack:");
    for (std::size_t index = 0; index < g_crash->frame_count; ++index)
        line.add_address(g_crash->frames[index]);
    line.add("{}\n", is_json ? "\"}" : "");
    line.write();
}

void finish_crash(int /*signal_number*/) {
    if (!g_crash->is_writing.exchange(true)) {
        ::alarm(kCrashStepSeconds);
        write_crash_line();
    }
    const int number = g_crash->signal_number;
    ::signal(number, SIG_DFL);
    // The thread sanitizer blocks all signals in a handler, in spite of SA_NODEFER.
    sigset_t blocked{};
    ::sigemptyset(&blocked);
    ::sigaddset(&blocked, number);
    ::pthread_sigmask(SIG_UNBLOCK, &blocked, nullptr);
    ::raise(number);
    // The kernel ignores that signal for process 1 of a container. This is the code of a shell.
    ::_exit(128 + number);
}

void set_crash_handler(int signal_number, void (*handler)(int)) {
    struct sigaction action{};
    action.sa_handler = handler;
    action.sa_flags = SA_ONSTACK | SA_NODEFER;
    ::sigaction(signal_number, &action, nullptr);
}

void on_crash(int signal_number) {
    if (!std::exchange(g_is_crashed_thread, true)) {
        // The thread that crashed first ends the process.
        if (int none = 0; !g_crash->signal_number.compare_exchange_strong(none, signal_number)) {
            for (;;) ::pause();
        }
        ::signal(SIGPIPE, SIG_IGN);
        set_crash_handler(SIGALRM, finish_crash);
        ::alarm(kCrashStepSeconds);
        _Unwind_Backtrace(note_frame, nullptr);
    }
    finish_crash(signal_number);
}

}  // namespace

void report_crashes() {
    g_crash = new CrashState;
    ::dl_iterate_phdr(note_code, nullptr);
    // The unwinder sets itself up at its first use, which must not be in a handler.
    _Unwind_Backtrace(note_frame, nullptr);
    g_crash->frame_count = 0;
    for (const auto& [number, name] : kCrashSignals) {
        struct sigaction present{};
        ::sigaction(number, nullptr, &present);
        if (present.sa_handler == SIG_DFL) set_crash_handler(number, on_crash);
    }
}

CrashStack::CrashStack() {
    stack_t stack{};
    if (::sigaltstack(nullptr, &stack) != 0 || (stack.ss_flags & SS_DISABLE) == 0) return;
    // Not filled, so that its pages cost nothing before a crash.
    memory_ = std::make_unique_for_overwrite<char[]>(kCrashStackBytes);
    stack.ss_sp = memory_.get();
    stack.ss_flags = 0;
    stack.ss_size = kCrashStackBytes;
    if (::sigaltstack(&stack, nullptr) != 0) memory_.reset();
}

CrashStack::~CrashStack() {
    stack_t none{};
    none.ss_flags = SS_DISABLE;
    if (memory_) ::sigaltstack(&none, nullptr);
}

}  // namespace grapevine::runtime
