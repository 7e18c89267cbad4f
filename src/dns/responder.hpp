#pragma once

#include <cstdint>
#include <expected>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/random.hpp"
#include "base/subnet.hpp"
#include "control/services.hpp"
#include "dns/host_addresses.hpp"
#include "dns/message.hpp"
#include "dns/place.hpp"
#include "dns/reverse.hpp"
#include "dns/zone.hpp"

namespace grapevine::dns {

/// Answers DNS questions about services and members, from memory. No sockets, no clock, no
/// recursion. After each answer the driver looks up what `host_addresses()` asks for.
///
/// Records are shuffled for each answer, so a truncated one is a fair sample. The source of a
/// datagram can be forged: therefore other hosts get no datagram that is larger than their
/// question. It is marked as truncated, and they ask again over TCP.
///
/// While the daemon does not know the answer (it starts or ends), the code is SERVFAIL: clients
/// then keep what they have.
class Responder {
public:
    struct Options {
        std::vector<Name> domains{};            ///< At most kDnsDomainBytesMax each.
        std::vector<Endpoint> own_addresses{};  ///< Count as this host, beside loopback.
        std::vector<Subnet> networks{};         ///< May ask, beside this host.
        std::uint32_t ttl_seconds = 0;
        std::uint32_t addresses_max = 0;  ///< A and AAAA records in an answer. 0: all.
        bool is_only_passing = false;     ///< Instances with a warning are left out.
        /// The names of all overlays.
        std::function<std::vector<std::string>()> overlays = [] {
            return std::vector<std::string>();
        };
        /// The name of the one that `Source` gives for an empty name.
        std::function<std::string()> default_overlay = [] { return std::string(); };
        /// Called once for services that have the same `dns_label`, when one is asked for.
        std::function<void(const std::vector<std::string>&)> on_clash = [](const auto&) {};
    };
    enum class Way : std::uint8_t { udp, tcp };
    struct Counters {
        std::uint64_t questions = 0;
        std::uint64_t malformed = 0;
        std::uint64_t refused = 0;
        std::uint64_t failed = 0;
        std::uint64_t truncated = 0;
        std::uint64_t ambiguous = 0;
    };

    Responder(Options options, Source source, std::uint64_t seed)
        : options_(std::move(options)), source_(std::move(source)), random_(seed) {}

    /// Whether the caller can hold a question back until a lookup has ended.
    enum class Wait : std::uint8_t { possible, impossible };
    /// Empty: nothing is to be sent. Nothing: ask again after a lookup, and without waiting after
    /// HostAddresses::kPatience.
    [[nodiscard]] std::optional<Bytes> answer(Instant now, ByteView message, const Endpoint& from,
                                              Way way, Wait wait);
    [[nodiscard]] HostAddresses& host_addresses() { return host_addresses_; }
    [[nodiscard]] bool may_ask(const Endpoint& from) const;

    [[nodiscard]] const Counters& counters() const { return counters_; }
    /// Names and records, at most kDnsCachedMax or those of one name.
    [[nodiscard]] std::size_t cached() const { return cached_; }

private:
    /// The records of a name are made once for each change, and not for each question.
    struct Entry {
        std::string service;      ///< What they were made from; empty: the members.
        std::uint64_t index = 0;  ///< Of that.
        Records records;
        /// With addresses of host names it holds only so long, and for this version of them.
        Instant until = kNever;
        std::uint64_t version = 0;
        std::shared_ptr<const control::Outlook> outlook{};
    };
    /// The search for one answer.
    struct Search {
        Instant now;
        std::map<Name, Addresses> followed{};  ///< Names of other services.
        Instant until = kNever;                ///< How long its result may be kept.
    };

    [[nodiscard]] bool is_this_host(const Endpoint& from) const;
    /// The number of labels of the longest domain that `name` ends with; 0: none.
    [[nodiscard]] std::size_t domain_labels(const Name& name) const;
    /// Nothing: a lookup is awaited.
    std::optional<Code> resolve(Instant now, const Question& question, const Endpoint& from,
                                Wait wait, AnswerWriter& writer);
    Code resolve_reverse(const Question& question, const std::string& address,
                         AnswerWriter& writer);
    /// Of the domain itself, and of its name server. Nothing for other names.
    [[nodiscard]] std::optional<Records> zone_records(const Question& question, std::size_t labels,
                                                      const Endpoint& from) const;
    /// Fails with no_such_name or server_failure. Notes the reader of a service.
    std::expected<Place, Code> place_of(const Name& name, std::size_t labels);
    /// Of a name that has no records: it exists if it has names below it (RFC 8020).
    bool has_names_below(const Name& name, std::size_t labels);
    /// Null if the name does not exist. Valid until the next call.
    Records* find(Instant now, const Place& place, const Question& question);
    std::optional<Records> make_records(const Place& place, Type type, Search& search);
    /// Of the host name of an instance.
    Addresses follow(const Name& name, Search& search);
    void add_shuffled(std::vector<Record>& records, AnswerWriter& writer);
    void add_drawn(const Records& records, AnswerWriter& writer);

    Options options_;
    Source source_;
    Random random_;
    std::map<std::pair<std::string, Type>, Entry> cache_;
    std::size_t cached_ = 0;
    Records zone_records_;  ///< Of the present answer.
    HostAddresses host_addresses_;
    /// `member_parents` of the overlay that needed them last.
    struct {
        std::string overlay;
        std::uint64_t index = 0;
        std::set<std::string> labels;
    } parents_;
    std::set<std::string> clashes_;  ///< The labels that were reported.
    Counters counters_;
};

}  // namespace grapevine::dns
