#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "api/auth/access.hpp"
#include "api/http.hpp"
#include "api/streams/outlet.hpp"
#include "api/streams/stream.hpp"
#include "control/lab.hpp"

namespace grapevine::api {

/// One WebSocket with one run of the lab. Every message is one JSON object with a "type". The
/// client sends commands (`decode_lab_message`). The daemon sends the messages of the run, and
///
///     error {problem}   a command was refused, and changed nothing
///     heartbeat {}      the daemon is still there
///     closed {reason}   the last message
///
/// The session asks for the next frame when few bytes wait for the client. A slow client receives
/// fewer frames, and never old ones. Limits: as for `SocketSession`. The run ends with the socket.
class LabSession final : public Stream {
public:
    explicit LabSession(const Caller& caller);

    /// Receives the messages of the run. Call it before `start`.
    [[nodiscard]] control::LabTaker taker();
    /// Once.
    void start(std::unique_ptr<control::LabDesk> desk, std::shared_ptr<SocketSink> sink);

    void advance() override;
    void end(std::string_view reason) override;

private:
    void take(const std::string& message);
    void tell(const control::LabMessage& message);
    void pump() override;
    void write(std::string message);
    void close(std::uint16_t status, std::string_view reason);
    /// Ends the run: the client has disconnected, or will.
    void finish();

    std::optional<Outlet<SocketSink>> outlet_;  ///< From `start` on.
    std::unique_ptr<control::LabDesk> desk_;
    bool is_frame_owed_ = false;  ///< Ask for a frame as soon as there is room.
    std::string end_reason_;
    bool is_ended_ = false;
};

}  // namespace grapevine::api
