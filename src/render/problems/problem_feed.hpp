#pragma once

#include <memory>
#include <string>

#include "render/context.hpp"

namespace grapevine::render {

/// Keeps the problems of the view equal to those of the daemon. The event stream does not have
/// them, so it asks `GET status` again and again, and the daemon delays the answer until a change.
///
/// After an error the view has no problems, which holds back only the handlers that read them. It
/// asks again after a second, without end.
class ProblemFeed {
public:
    void advance(Context& context);

private:
    std::unique_ptr<Job> asking_;
    Instant ask_at_{};
    std::string index_;  ///< The index of the last answer; empty asks without waiting.
};

}  // namespace grapevine::render
