#pragma once

#include <string>
#include <utility>

#include "render/context.hpp"

namespace grapevine::render {

/// The entries that the lists of a group have in its files. A list that is too short keeps them, so
/// that the other lists can go on.
///
/// Those of `WhenEmpty::last_entries` are saved, because a service can stay stopped for longer than
/// the renderer runs. The others are needed only after an eviction, and can be secret.
class LastEntries {
public:
    /// `saved`: from `System::load`.
    LastEntries(System& system, const GroupSpec& group, const json::value& saved);

    void begin_plan() { planned_ = {}; }
    void plan(const TemplateSpec& spec, const Selection& read, const json::value& entries);
    /// The planned files are in place.
    void commit() { written_ = std::exchange(planned_, {}); }
    Outcome<void> save();

    /// Null if they are not known.
    [[nodiscard]] const json::value& of(const TemplateSpec& spec, const Selection& read) const;

private:
    struct Lists {
        json::value lasting = json::object();
        json::value in_memory = json::object();
    };

    System& system_;
    std::string name_;  ///< For `System::save`.
    json::value saved_;
    Lists written_;
    Lists planned_;
};

}  // namespace grapevine::render
