#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "base/endpoint.hpp"
#include "control/choice/choice.hpp"
#include "control/service_readers.hpp"
#include "control/services.hpp"
#include "dns/host_addresses.hpp"
#include "dns/message.hpp"

// Which names exist below our domain, and their records. The forms are those of Consul.
namespace grapevine::dns {

/// What a name is about.
struct Subject {
    enum class Kind : std::uint8_t {
        /// Has no records, but names below it have. Resolvers take "no such name" for all names
        /// below it too (RFC 8020).
        parent,
        service,  ///< [TAG.]NAME.service, _NAME._tcp[.service], _NAME._TAG[.service]
        node,     ///< NAME.node
        address,  ///< HEX.addr: the target of an instance with an address of its own
    };
    Kind kind = Kind::parent;
    bool is_drawn = false;  ///< [TAG.]NAME.one: each answer has one instance, drawn by weight.
    std::string label{};    ///< As it is spelled in the name, like the tag.
    std::string tag{};      ///< Empty: any.
    std::string overlay{};  ///< Stands between these forms and the domain. Empty: the default.
    NameView suffix{};      ///< Overlay and domain; a view into the name.
    /// In the place of that of the service: NAME.query, NAME.all and NAME.service.ZONE.
    std::optional<control::Policy> policy{};
};

/// Of a subject that is a service.
[[nodiscard]] inline control::CallerWish wish_of(const Subject& subject) {
    control::CallerWish wish{.ignores_policy = subject.policy.has_value()};
    if (!subject.tag.empty()) wish.tags.push_back(subject.tag);
    return wish;
}

/// The last `domain_labels` labels of `name` are the domain.
[[nodiscard]] Subject subject_of(NameView name, std::size_t domain_labels);
/// The same for [TAG.]NAME.query and [TAG.]NAME.all. Nothing if it has neither word.
[[nodiscard]] std::optional<Subject> subject_with_policy(NameView name, std::size_t domain_labels);
/// The same for [TAG.]NAME.one.
[[nodiscard]] std::optional<Subject> drawn_subject(NameView name, std::size_t domain_labels);

/// Chooses among the services that have the `dns_label` of `label`. An exact match wins, then a
/// match that ignores case. A single service always fits. Null if the choice is ambiguous.
[[nodiscard]] const std::string* service_meant(const std::vector<std::string>& alike,
                                               const std::string& label);

/// The rows that the tag of a name selects; all if it is empty.
[[nodiscard]] std::vector<const control::ServiceRow*> rows_with_tag(
    const control::ServiceRows& rows, const std::string& tag);
/// Consul's registrations have another weight for the time of a warning, which can be 0.
[[nodiscard]] std::uint16_t weight_of(const control::ServiceRow& row);

/// 4 or 16 bytes. Nothing for a link-local address: DNS cannot name the interface that it needs.
[[nodiscard]] std::optional<std::string> address_bytes(const Endpoint& address);

struct Records {
    std::vector<Record> all{};   ///< Each once, unless they have weights.
    bool has_addresses = false;  ///< Of any family, also one that was not asked for.
    Doubt doubt = Doubt::none;
    /// If an answer has only one of them: the weight of each plus those of all before it.
    std::vector<std::uint64_t> weight_sums{};
};

/// Which instances count, and where they are.
struct InstanceRules {
    bool is_only_passing = false;
    /// For an instance whose address is a host name. A name with a CNAME record could have no SRV
    /// record (RFC 1034, section 3.6.2), so answers have the addresses of that name instead.
    std::function<Addresses(const Name&)> addresses_of;
    bool has_own_ipv4 = false;  ///< This host has such an address. Only for a drawn subject.
};

/// A service exists even if no instance is available, or has the tag.
[[nodiscard]] Records service_records(const control::ServiceView& service,
                                      const control::Outlook& outlook, const Subject& subject,
                                      Type type, const InstanceRules& rules);

/// Of a subject that is no service. Nothing if there is no such member or address.
[[nodiscard]] std::optional<Records> other_records(const control::ServiceLookup& lookup,
                                                   const Subject& subject, Type type);

/// The ends of the members' labels that follow a '-'. Each has a name below it, because a dot may
/// stand for the '-': "example" of "one.example.node".
[[nodiscard]] std::set<std::string> member_parents(const control::ServiceLookup& lookup);

}  // namespace grapevine::dns
