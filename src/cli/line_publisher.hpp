#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>

#include "base/bytes.hpp"
#include "cli/remote.hpp"

namespace grapevine::cli {

/// Publishes each line of a text as an event, in order. Lines that can be read together are one
/// batch, and none waits for a later one.
class LinePublisher {
public:
    /// `remote` outlives it.
    LinePublisher(Remote& remote, std::string topic) : remote_(remote), topic_(std::move(topic)) {}

    /// Reads `file`, or standard input for "-", to its end. Returns the number of lines. A failure
    /// says how many were published before it.
    Attempt<std::uint64_t> publish(const std::string& file);

private:
    Attempt<void> read_all(int descriptor);
    Attempt<void> add(std::string_view line);
    Attempt<void> flush();
    Attempt<void> post(ByteView body, std::size_t count);

    Remote& remote_;
    std::string topic_;
    Bytes batch_;
    std::size_t batch_count_ = 0;
    std::uint64_t published_ = 0;
    std::size_t in_doubt_ = 0;  ///< Lines of a request without an answer.
};

}  // namespace grapevine::cli
