#include "cli/line_publisher.hpp"

#include <cerrno>
#include <chrono>
#include <fcntl.h>
#include <fmt/core.h>
#include <thread>
#include <unistd.h>

#include "base/event_batch.hpp"
#include "base/limits.hpp"
#include "client/limits.hpp"
#include "runtime/files/file_descriptor.hpp"
#include "runtime/system_refusal.hpp"

namespace grapevine::cli {

Attempt<std::uint64_t> LinePublisher::publish(const std::string& file) {
    if (topic_.size() > kTopicBytesMax) {
        return fail(ExitCode::failed, fmt::format("the topic has {} bytes", topic_.size()),
                    fmt::format("use at most {}", kTopicBytesMax));
    }
    const runtime::FileDescriptor input(file == "-" ? ::fcntl(STDIN_FILENO, F_DUPFD_CLOEXEC, 0)
                                                    : ::open(file.c_str(), O_RDONLY | O_CLOEXEC));
    if (!input.is_open()) {
        return attempt(Outcome<std::uint64_t>(
            std::unexpected(runtime::system_refusal("cannot read " + file, errno))));
    }
    auto outcome = read_all(input.value());
    if (outcome) return published_;
    std::string& message = outcome.error().message;
    if (published_ > 0) message += fmt::format("; the first {} lines are published", published_);
    if (in_doubt_ > 0) message += fmt::format("; {} lines were sent without an answer", in_doubt_);
    return std::unexpected(outcome.error());
}

Attempt<void> LinePublisher::read_all(int descriptor) {
    std::string buffer(kPublishBatchBytesMax, '\0');
    std::string text;
    while (const ssize_t count = ::read(descriptor, buffer.data(), buffer.size())) {
        if (count < 0 && errno == EINTR) continue;
        if (count < 0) {
            return attempt(Outcome<void>(
                std::unexpected(runtime::system_refusal("cannot read the lines", errno))));
        }
        text.append(buffer, 0, static_cast<std::size_t>(count));
        std::size_t start = 0;
        for (auto end = text.find('\n'); end != std::string::npos; end = text.find('\n', start)) {
            GV_TRY_VOID(add(std::string_view(text).substr(start, end - start)));
            start = end + 1;
        }
        text.erase(0, start);
        GV_TRY_VOID(flush());
        if (text.size() > 2 * kEventPayloadBytesMax) break;  // `add` refuses it.
    }
    if (!text.empty()) GV_TRY_VOID(add(text));
    return flush();
}

Attempt<void> LinePublisher::add(std::string_view line) {
    constexpr std::string_view kMark = "\xef\xbb\xbf";  // Of the byte order.
    if (published_ + batch_count_ == 0) {
        if (line.starts_with(kMark)) line.remove_prefix(kMark.size());
        if (line.starts_with("\xff\xfe") || line.starts_with("\xfe\xff"))
            return fail(ExitCode::failed, "the text is in UTF-16",
                        "pass it through: iconv -f UTF-16");
    }
    if (line.ends_with('\r')) line.remove_suffix(1);
    const BatchEntry entry{topic_, as_bytes(line)};
    if (batch_count_ == kPublishBatchEventsMax ||
        batch_.size() + entry.size() > kPublishBatchBytesMax)
        GV_TRY_VOID(flush());
    if (line.size() > kEventPayloadBytesMax) {
        return fail(
            ExitCode::failed,
            fmt::format("line {} is longer than {} bytes", published_ + 1, kEventPayloadBytesMax),
            "store it elsewhere, and publish where to get it");
    }
    append_batch_entry(batch_, entry);
    ++batch_count_;
    return {};
}

Attempt<void> LinePublisher::flush() {
    if (batch_count_ == 0) return {};
    const Bytes batch = std::exchange(batch_, {});
    const std::size_t count = std::exchange(batch_count_, 0);
    return post(batch, count);
}

Attempt<void> LinePublisher::post(ByteView body, std::size_t count) {
    // By then a daemon has restarted. A busy one is waited for without a limit.
    constexpr std::chrono::seconds kLinesPatience(60);
    constexpr std::chrono::milliseconds kLinesPause(200);
    auto end = std::chrono::steady_clock::now() + kLinesPatience;
    for (;; std::this_thread::sleep_for(kLinesPause)) {
        // A proxy's error does not show whether it has passed a request on, so a harmless one goes
        // first.
        auto answer = remote_.get("/v1/health");
        bool may_pass = published_ > 0;
        if (answer) {
            GV_TRY(remote_.overlay());
            answer =
                remote_.send_bytes("POST", "/batches", as_text(body), "application/octet-stream");
            if (answer) break;
            const Failure& failure = answer.error();
            if (failure.is_in_doubt || failure.problem.ends_with(":unknown-outcome"))
                in_doubt_ = count;
            const bool is_away = failure.problem.ends_with(":unavailable") ||
                                 (failure.code == ExitCode::unreachable && !failure.is_in_doubt);
            const bool is_busy = failure.problem.ends_with(":busy");
            if (is_busy) end = std::chrono::steady_clock::now() + kLinesPatience;
            may_pass = is_busy || (may_pass && is_away);
        }
        if (!may_pass || std::chrono::steady_clock::now() >= end)
            return std::unexpected(answer.error());
    }
    published_ += count;
    return {};
}

}  // namespace grapevine::cli
