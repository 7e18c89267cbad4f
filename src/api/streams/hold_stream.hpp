#pragma once

#include <functional>
#include <memory>
#include <string>
#include <string_view>

#include "api/http.hpp"
#include "api/streams/buffered_stream.hpp"

namespace grapevine::api {

/// The connection that an application holds open for as long as it works: server-sent events.
///
///     event: held       the service counts as passing now; `holder` names this connection
///     event: drain      an operator has taken the service out: end when you have finished
///     event: ended      service_removed; or another reason, then connect again
///
/// The end of the connection is known at once and without any interval.
class HoldStream final : public HttpStream {
public:
    HoldStream(std::string overlay, std::string token_id, std::shared_ptr<StreamSink> sink);

    /// Once. `hold` connects the application; its result is kept until the connection ends.
    using Hold = std::function<std::shared_ptr<void>(control::Services::TellHolder tell)>;
    void start(control::ServiceOwner owner, const Hold& hold);

    void advance() override;
    void end(std::string_view reason) override;

private:
    void on_closed() override { held_.reset(); }

    std::shared_ptr<void> held_;
};

}  // namespace grapevine::api
