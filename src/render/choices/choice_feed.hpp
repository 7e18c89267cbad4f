#pragma once

#include <map>
#include <memory>
#include <string>

#include "render/context.hpp"

namespace grapevine::render {

/// Keeps the choices of the view equal to those of the daemon: the instances that this host should
/// use. The event stream has only the list that all hosts agree on, so it asks `GET services/NAME`
/// again and again, and the daemon delays the answer until a change. The waiting request also keeps
/// the daemon watching the paths to these hosts.
///
/// After two errors in a row the view loses that choice, which holds back only its readers. It asks
/// again after a second, without end. Bounds: one request for each of kChoicesMax.
class ChoiceFeed {
public:
    void want(const Choice& choice) { polls_.try_emplace(choice); }
    /// Ends all requests. Indexes mean nothing after a restart of the daemon.
    void reset();
    void advance(Context& context);

    /// Each choice is in the view, or is lost.
    [[nodiscard]] bool is_read() const;
    /// A choice of this service is older than this index, and a newer one is expected.
    [[nodiscard]] bool is_behind(const std::string& service, std::int64_t index) const;

private:
    struct Poll {
        std::unique_ptr<Job> asking;
        Instant ask_at{};
        std::int64_t index = 0;  ///< Of the last answer; 0 before the first and after an error.
        unsigned failures = 0;   ///< In a row.
    };

    static void take(Context& context, const Choice& choice, Poll& poll,
                     const Outcome<std::string>& result);

    std::map<Choice, Poll> polls_;
};

}  // namespace grapevine::render
