#pragma once

#include <boost/json/value.hpp>
#include <functional>
#include <map>
#include <memory>
#include <string>

#include "api/consul/call.hpp"

namespace grapevine::api::consul {

/// The entries of an answer that pass its filter, by the name of their host or by its distance.
class Entries {
public:
    /// Adds the entries of one step.
    using Fill = std::function<Outcome<LongList::Progress>(const Call&, Entries&)>;

    /// Answers the call with what `fill` adds. Refuses a `near` that is not supported.
    static Attempt<void> reply(const Call& call, Fill fill);

    void add(const control::ServiceHost& host, const json::value& entry);
    /// Removes those of this host.
    void clear(MemberId host) { by_host_.erase(host); }

private:
    using Distances = std::map<MemberId, std::int64_t>;
    struct OfHost {
        std::string name;
        std::string text;
    };

    explicit Entries(const Filter& filter) : filter_(filter) {}
    static void reply(const std::shared_ptr<const Call>& call, Fill fill, Distances distances);
    /// Hosts without a known distance come last.
    void move_to(LongList& list, const Distances& distances);

    const Filter& filter_;
    std::map<MemberId, OfHost> by_host_;
};

}  // namespace grapevine::api::consul
