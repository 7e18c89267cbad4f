#pragma once

#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "control/choice/choice.hpp"
#include "control/services_lookup.hpp"

// Clients such as Traefik and Fabio read all instances and go by their checks. So these must show
// what this host would use, also where that differs from what the instances' hosts have said.
namespace grapevine::api::consul {

[[nodiscard]] bool may_differ_from_its_checks(const control::ServiceLookup& lookup,
                                              const control::ServiceList& list);

/// The rows of the list as they are shown. `chosen`: what this host would use.
[[nodiscard]] control::ServiceRows with_stand_ins(const control::Outlook& outlook,
                                                  const control::ServiceList& list,
                                                  std::vector<const control::ServiceRow*> chosen);
/// The same for a route whose filters are not about whole instances.
[[nodiscard]] control::ServiceRows with_stand_ins(const control::Outlook& outlook,
                                                  const control::ServiceList& list);

/// Hosts and their instances as this host offers them, for one answer. It chooses among the
/// instances of a service only if one of them may differ from its checks.
class Offers {
public:
    struct OfHost {
        /// A host with an instance that is used passes serfHealth. Nothing: it is not known.
        std::optional<control::ServiceHost> host{};
        control::ServiceRows rows{};  ///< By id.
    };

    explicit Offers(std::shared_ptr<control::Services> services) : services_(std::move(services)) {}

    [[nodiscard]] OfHost on(MemberId host);
    /// Repeats the choices that may have changed, for some services in each call and for each of
    /// them once. Returns the hosts for which `on` has another result now; nothing at the end.
    [[nodiscard]] std::optional<std::set<MemberId>> choose_again();

private:
    using List = std::shared_ptr<const control::ServiceList>;

    [[nodiscard]] List choose(const std::string& name);

    std::shared_ptr<control::Services> services_;
    std::map<std::string, List> shown_;
    std::set<MemberId> outdated_;  ///< By a choice that `on` had to repeat.
    std::string last_repeated_;
};

}  // namespace grapevine::api::consul
