#pragma once

#include <map>
#include <string>

#include "render/view.hpp"

namespace grapevine::render {

/// Why a group or handler runs, in words: the last change of each member, instance and key, for at
/// most kCausesMax of them.
class Causes {
public:
    void note(const Change& change);
    /// An attempt begins. Returns a text such as "db-1 is dead, web on web-2 is passing".
    std::string take();
    /// The attempt has succeeded. Changes since `take` stay for the next one.
    void forget_taken();

private:
    struct Cause {
        std::string what = "changed";
        bool is_taken = false;
    };
    std::map<std::string, Cause> by_subject_;
    std::size_t unnamed_ = 0;  ///< Changes beyond the limit.
    std::size_t unnamed_taken_ = 0;
};

}  // namespace grapevine::render
