#pragma once

#include <functional>
#include <map>
#include <set>
#include <string>

#include "render/reports.hpp"
#include "render/stopped_members.hpp"
#include "render/view.hpp"

namespace grapevine::render {

class Program;

struct Options {
    std::string reporter;  ///< Under which the daemon keeps our conditions; may be empty.
    /// Each group gets one attempt, without splay and turns. No handler runs.
    bool is_once = false;
    /// If set, it gets each file that would change, and nothing is written or run.
    std::function<void(const Target&, const std::optional<File>& before, const File& after)> show;
    /// If set, it gets what the condition `template_incomplete` would say.
    std::function<void(const Refusal&)> show_omission{};
    Program* program = nullptr;  ///< Of --exec.
    /// Why files of the configuration are not used as they are, by their names.
    std::map<std::string, Refusal> bad_files{};
};

/// What the parts of one renderer share.
struct Context {
    System& system;
    Options options;
    Reports reports{system, options.reporter, options.bad_files};
    Moment moment;
    View view;
    StoppedMembers stopped;
    /// New work may begin: the view is complete and settled, and the renderer is not ending.
    bool may_begin = false;
    /// In this call of `advance`. Files are written within it, and signals wait for its end.
    std::size_t attempts = 0;
    std::size_t installing = 0;      ///< Groups.
    std::set<std::string> handling;  ///< The names of handlers that run.

    /// Of one series of numbers.
    struct Series {
        std::uint64_t fingerprint = 0;
        Instant changed_at{};
        Instant claim_at = kNever;
    };
    std::map<std::string, Series> series;
};

}  // namespace grapevine::render
