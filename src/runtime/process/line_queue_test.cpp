#include "runtime/process/line_queue.hpp"

#include <array>
#include <csignal>
#include <gtest/gtest.h>
#include <unistd.h>

#include "runtime/files/file_descriptor.hpp"
#include "runtime/threads.hpp"

using namespace std::chrono_literals;

namespace grapevine::runtime::line_queue_test {
namespace {

struct Pipe {
    Pipe() {
        int ends[2];
        if (::pipe(ends) != 0) ADD_FAILURE() << "no pipe";
        reader = FileDescriptor(ends[0]);
        writer = FileDescriptor(ends[1]);
    }
    std::string read_bytes(std::size_t count) const {
        std::string text(count, '\0');
        std::size_t got = 0;
        while (got < count) {
            const ssize_t more = ::read(reader.value(), text.data() + got, count - got);
            if (more <= 0) break;
            got += static_cast<std::size_t>(more);
        }
        text.resize(got);
        return text;
    }
    FileDescriptor reader;
    FileDescriptor writer;
};

TEST(LineQueue, lines_arrive_in_order) {
    const Pipe pipe;
    LineQueue queue(pipe.writer.value());
    queue.push("one\n");
    queue.push("two\n");
    EXPECT_TRUE(queue.flush(60s));
    EXPECT_EQ(pipe.read_bytes(8), "one\ntwo\n");
    EXPECT_EQ(queue.dropped(), 0U);
}

TEST(LineQueue, a_reader_that_stalls_holds_up_nobody) {
    const Pipe pipe;
    LineQueue queue(pipe.writer.value());
    const std::string line = std::string(1023, 'x') + "\n";
    // What the pipe holds, what may wait, and one more of each.
    const std::size_t count = 64 + LineQueue::kBytesMax / line.size() + 2;
    for (std::size_t sent = 0; sent < count; ++sent) queue.push(line);
    EXPECT_FALSE(queue.flush(1ms));
    const std::uint64_t dropped = queue.dropped();
    EXPECT_GE(dropped, 1U);
    // It reads again: the first line that is written then says how many are missing.
    const std::string text = pipe.read_bytes((count - dropped) * line.size());
    EXPECT_NE(text.find(" lines of the log were dropped"), std::string::npos);
}

TEST(LineQueue, a_reader_that_has_gone_costs_lines_and_nothing_else) {
    ::signal(SIGPIPE, SIG_IGN);
    Pipe pipe;
    LineQueue queue(pipe.writer.value());
    pipe.reader.reset();
    queue.push("lost\n");
    EXPECT_TRUE(queue.flush(60s));
    EXPECT_EQ(queue.dropped(), 1U);
}

TEST(LineQueue, lines_wait_until_the_host_has_room_for_a_thread) {
    const Pipe pipe;
    LineQueue queue(pipe.writer.value());
    {
        const ThreadShortage shortage;
        queue.push("one\n");
    }
    queue.push("two\n");
    EXPECT_EQ(pipe.read_bytes(8), "one\ntwo\n");
}

}  // namespace
}  // namespace grapevine::runtime::line_queue_test
