#pragma once

#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "api/api.hpp"
#include "api/streams/given_up_clients.hpp"
#include "base/time.hpp"
#include "control/control.hpp"

namespace grapevine::api {

/// An open stream, as the service uses it. A closed stream stays in the list until the next input,
/// because it can still be on the call stack.
class Stream : public std::enable_shared_from_this<Stream> {
public:
    Stream(std::string overlay, std::string token_id)
        : overlay_(std::move(overlay)), token_id_(std::move(token_id)) {}
    virtual ~Stream() = default;
    Stream(const Stream&) = delete;
    Stream& operator=(const Stream&) = delete;

    /// Sends a heartbeat. Ends the stream of a removed overlay.
    virtual void advance() = 0;
    [[nodiscard]] virtual Duration heartbeat_period() const { return kHeartbeatPeriod; }
    /// Sends the reason, and closes.
    virtual void end(std::string_view reason) = 0;
    [[nodiscard]] bool is_closed() const { return is_closed_; }
    /// The stream is closed, and has nothing left to do.
    [[nodiscard]] virtual bool can_be_freed() const { return is_closed_; }

    /// Empty for a stream without an overlay.
    [[nodiscard]] const std::string& overlay() const { return overlay_; }
    /// The token that opened the stream; or empty.
    [[nodiscard]] const std::string& token_id() const { return token_id_; }

    /// Nothing for a stream that only answers one request.
    [[nodiscard]] virtual std::optional<control::ClientView> client() const { return std::nullopt; }

    /// Only if the daemon has disconnected the client, because it did not read.
    [[nodiscard]] const std::optional<GivenUpClient>& given_up_client() const {
        return given_up_client_;
    }

    control::ClientProgram program;  ///< Set by the handler, if `client` needs it.
    Instant heartbeat_at = kNever;   ///< Set by the service.

protected:
    /// Writes new items while there is room.
    virtual void pump() = 0;
    /// See GivenUpClient.
    [[nodiscard]] virtual std::vector<std::shared_ptr<const control::Backlog>> backlogs() const {
        return {};
    }
    void note_not_reading() {
        if (given_up_client_) return;
        if (auto view = client()) given_up_client_ = {*std::move(view), backlogs()};
    }

    bool is_closed_ = false;  ///< Nothing can be sent any more.

private:
    std::string overlay_;
    std::string token_id_;
    std::optional<GivenUpClient> given_up_client_;
};

}  // namespace grapevine::api
