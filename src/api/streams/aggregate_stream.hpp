#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "api/http.hpp"
#include "api/streams/buffered_stream.hpp"
#include "control/control.hpp"

namespace grapevine::api {

/// One aggregate as server-sent events: its value at once, and again whenever it has changed.
///
///     id: <revision>
///     event: value, ended
///     data: <JSON>          one line
///
/// A value replaces the one before it, so nothing is kept for a slow reader: it gets the newest
/// when it has read what it has. A heartbeat is a comment.
class AggregateStream final : public HttpStream {
public:
    AggregateStream(control::Control& control, std::shared_ptr<control::Aggregates> aggregates,
                    std::string overlay, std::string token_id, std::string name,
                    std::shared_ptr<StreamSink> sink);

    /// Once, after construction.
    void start();

    void advance() override;
    void end(std::string_view reason) override;

private:
    [[nodiscard]] std::size_t source_count() const override { return 1; }
    bool read_next_source(std::size_t room_bytes) override;

    control::Control& control_;
    std::shared_ptr<control::Aggregates> aggregates_;
    std::string name_;
    std::shared_ptr<void> change_handle_;
    std::uint64_t sent_revision_ = 0;
    bool has_sent_ = false;  ///< A value.
};

}  // namespace grapevine::api
