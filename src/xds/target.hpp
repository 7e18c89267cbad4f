#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "base/time.hpp"
#include "dns/place.hpp"
#include "xds/messages.hpp"

namespace grapevine::xds {

/// Follows what one name of a gRPC client means, for all clients that ask for it. The name is that
/// of a service ("web"), or one of DNS with or without its domain ("blue.web.service.fra").
///
/// An empty list fails all calls, while a client without an answer keeps its list. So nothing
/// changes while the overlay starts, does not run, or was never joined. An overlay or zone that is
/// not known may only be starting too, and its list becomes empty after kPatience.
class Target {
public:
    /// Longer than a catalogue takes to settle (5 s), shorter than clients wait for a list (15 s).
    static constexpr Duration kPatience = std::chrono::seconds(10);

    /// `wake` says that `refresh` is due; it is called only for changes of a known service.
    Target(std::string name, const std::vector<dns::Name>& domains, std::function<void()> wake);

    /// Cheap if nothing has changed. True if the list, its index or its service has.
    bool refresh(Instant now, const dns::Source& source);

    /// The assignment. Null until it is known; another pointer only if its bytes differ.
    [[nodiscard]] const std::shared_ptr<const std::string>& resource() const { return resource_; }
    /// Null unless `resource` is made from the list of `service` in these, with `index`.
    [[nodiscard]] std::shared_ptr<control::Services> services() const { return services_.lock(); }
    [[nodiscard]] const std::string& service() const { return service_; }
    [[nodiscard]] const control::CallerWish& wish() const { return wish_; }
    [[nodiscard]] std::uint64_t index() const { return index_; }
    /// Rises when `services` or `service` become others.
    [[nodiscard]] std::uint64_t generation() const { return generation_; }

    /// It has no present list, and kPatience is not over.
    [[nodiscard]] bool is_waiting(Instant now) const {
        return lost_at_ != kNever && now < lost_at_ + kPatience;
    }
    /// Why the name leads to no service; empty if it does, or may in a moment.
    [[nodiscard]] const std::string& failure() const { return failure_; }
    /// Names an instance that clients cannot use as it is registered; empty if all are usable.
    [[nodiscard]] const std::string& unfit() const { return unfit_; }

private:
    void wait(Instant now, const char* reason);
    bool clear(const char* reason);
    bool follow(const dns::Place& place, const std::string& service);
    void set_resource(const Weights& weights);

    std::string name_;
    dns::Name labels_;  ///< In the form of DNS, without the domain. Empty: it is no name.
    std::function<void()> wake_;
    std::weak_ptr<control::Services> services_;
    std::string service_;
    control::CallerWish wish_;
    std::shared_ptr<void> changes_;
    std::uint64_t generation_ = 0;
    std::uint64_t index_ = 0;
    std::shared_ptr<const control::Outlook> outlook_;
    std::shared_ptr<const std::string> resource_;
    LocalityMarks marks_;  ///< Of the localities in `resource_`.
    Instant lost_at_ = kNever;
    std::string failure_;
    std::string unfit_;
};

}  // namespace grapevine::xds
