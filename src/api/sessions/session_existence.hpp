#pragma once

#include <memory>
#include <optional>
#include <string>

#include "api/json/schema.hpp"
#include "api/sessions/session.hpp"

namespace grapevine::api {

/// A lookup that tells only whether a name is that of a service, now and after each change. The
/// name may be that of an ordinary host, so this part is no reader: no drain waits for it, and the
/// status misses no service because of it. It says "no" only when the lists are complete.
class SessionExistence final : public SessionPart {
public:
    SessionExistence(control::Control& control, std::shared_ptr<control::Services> services,
                     Session& session, std::string part, std::string name);

    void read(std::string& items, std::size_t bytes_max) override;
    /// The member that completes the view changes no list.
    [[nodiscard]] bool awaits_log() const override { return is_withheld_; }

private:
    control::Control& control_;
    std::shared_ptr<control::Services> services_;
    std::string overlay_;
    std::string part_;
    std::string name_;
    std::shared_ptr<void> change_handle_;
    std::optional<bool> sent_;
    bool is_withheld_ = true;  ///< The last `read` did not know the answer.
};

boost::json::object existence_item_schema(Schemas& schemas);

}  // namespace grapevine::api
