#pragma once

#include <memory>

namespace grapevine::runtime {

/// From now on, a fault or an abort writes one line of the log to standard error: the version, the
/// signal, and up to kCrashFramesMax addresses of code as `addr2line` takes them. The line has no
/// data of the process. The process then ends by the same signal, with a core dump where that is
/// allowed. A signal that has a handler, as under a sanitizer, keeps it.
///
/// Call it once, before other threads start.
void report_crashes();

/// While it exists, this thread can report the overflow of its stack too.
class CrashStack {
public:
    CrashStack();
    ~CrashStack();

private:
    std::unique_ptr<char[]> memory_;  ///< Null if the thread had a stack for signals already.
};

}  // namespace grapevine::runtime
