#include "api/settled_view.hpp"

#include <algorithm>
#include <string>

#include "api/routes.hpp"
#include "api/streams/list_read.hpp"

namespace grapevine::api {

void handle_when_settled(Service& service, const CallPointer& call) {
    if (std::ranges::count(kNeedSettledView, call->route->operation) == 0) {
        return call->route->handler(service, call);
    }
    const auto handle = [&service, call] {
        const auto view = service.control().check_view(call->path_value("overlay"));
        if (!view) return call->refuse(view.error());
        call->route->handler(service, call);
    };
    // A refusal need not wait. Without lists the overlay is unknown, or of the old protocol.
    const std::string& overlay = call->path_value("overlay");
    if (!service.control().check_view(overlay) || !service.control().services(overlay)) {
        return handle();
    }
    read_lists(service, call, [handle](const control::Services& /*settled*/) { handle(); });
}

}  // namespace grapevine::api
