#include "dns/responder.hpp"

#include <algorithm>

#include "control/service_readers.hpp"
#include "control/services_lookup.hpp"
#include "dns/limits.hpp"

namespace grapevine::dns {
namespace {

bool ends_with(NameView name, NameView end) {
    return end.size() <= name.size() && std::ranges::equal(end, name.last(end.size()));
}

bool has_own_ipv4(const control::ServiceLookup& lookup) {
    const auto host = lookup.own_host();
    return host && std::ranges::any_of(host->addresses, &Endpoint::is_v4);
}

}  // namespace

bool Responder::is_this_host(const Endpoint& from) const {
    return from.is_loopback() ||
           std::ranges::count(options_.own_addresses, from.ip, &Endpoint::ip) > 0;
}

bool Responder::may_ask(const Endpoint& from) const {
    const auto has_it = [&](const Subnet& network) { return network.contains(from); };
    return is_this_host(from) || std::ranges::any_of(options_.networks, has_it);
}

std::optional<Bytes> Responder::answer(Instant now, ByteView message, const Endpoint& from, Way way,
                                       Wait wait) {
    const std::optional<Question> question = read_question(message);
    if (!question || question->error == Code::format_error) ++counters_.malformed;
    if (!question) {
        ++counters_.questions;
        return Bytes();
    }
    std::size_t bytes_max = kDnsMessageBytesMax;
    if (way == Way::udp) {
        bytes_max = std::min(question->datagram_bytes, kDnsDatagramBytesMax);
        if (!is_this_host(from)) bytes_max = std::min(bytes_max, message.size());
    }
    AnswerWriter writer(*question, bytes_max, options_.ttl_seconds);
    std::optional<Code> code = may_ask(from) ? question->error : Code::refused;
    if (code == Code::no_error) code = resolve(now, *question, from, wait, writer);
    if (!code) return std::nullopt;
    ++counters_.questions;
    if (code == Code::refused) ++counters_.refused;
    if (code == Code::server_failure) ++counters_.failed;
    if (writer.is_truncated()) ++counters_.truncated;
    return writer.finish(*code);
}

std::size_t Responder::domain_labels(const Name& name) const {
    std::size_t longest = 0;
    for (const Name& domain : options_.domains) {
        if (ends_with(name, domain)) longest = std::max(longest, domain.size());
    }
    return longest;
}

std::optional<Code> Responder::resolve(Instant now, const Question& question, const Endpoint& from,
                                       Wait wait, AnswerWriter& writer) {
    using Section = AnswerWriter::Section;
    const std::size_t labels = domain_labels(question.name);
    if (labels == 0) {
        const auto reverse = read_reverse_name(question.name);
        return reverse ? resolve_reverse(question, *reverse, writer) : Code::refused;
    }
    if (labels == question.name.size() && question.type == Type::soa) {
        writer.add_soa(Section::answer, labels);
        return Code::no_error;
    }
    Records* records = nullptr;
    if (auto own = zone_records(question, labels, from)) {
        records = &(zone_records_ = *std::move(own));
    } else if (const auto place = place_of(question.name, labels)) {
        records = find(now, *place, question);
        const bool is_empty =
            records == nullptr || (records->all.empty() && !records->has_addresses);
        // A name such as service.DOMAIN exists without records, and resolvers ask for it first.
        const control::ServiceLookup& lookup = place->services->lookup();
        if (is_empty && place->subject.kind != Subject::Kind::parent && lookup.is_partial())
            return Code::server_failure;
        // A host that may miss services by name may miss their hosts too.
        if (records == nullptr && place->subject.kind == Subject::Kind::node &&
            !lookup.knows(place->subject.label))
            return Code::server_failure;
    } else if (place.error() == Code::server_failure) {
        return Code::server_failure;
    }
    if (records == nullptr) {
        writer.add_soa(Section::authority, labels);
        return has_names_below(question.name, labels) ? Code::no_error : Code::no_such_name;
    }
    if (records->doubt == Doubt::awaited && wait == Wait::possible) return std::nullopt;
    if (records->doubt != Doubt::none) {
        // Beside addresses of the other family a failure would cost musl those too. Resolvers do
        // not keep an empty answer that has no SOA record (RFC 2308, section 5).
        if (!records->has_addresses) return Code::server_failure;
        writer.forbid_caching();
    } else if (records->all.empty()) {
        writer.add_soa(Section::authority, labels);
    }
    if (records->weight_sums.empty()) {
        add_shuffled(records->all, writer);
    } else {
        add_drawn(*records, writer);
    }
    return Code::no_error;
}

Code Responder::resolve_reverse(const Question& question, const std::string& address,
                                AnswerWriter& writer) {
    const auto services = source_("");
    if (!services || !(*services)->lookup().is_settled()) return Code::server_failure;
    Name owner = owner_of((*services)->lookup(), options_.default_overlay(), address);
    // Not NXDOMAIN: systemd-resolved sends all reverse lookups of the host here too.
    if (owner.empty()) return Code::refused;
    if (question.type != Type::ptr && question.type != Type::any) {
        writer.add_soa(AnswerWriter::Section::authority, kReverseZoneLabels);
        return Code::no_error;
    }
    const Name& domain = options_.domains.front();
    owner.insert(owner.end(), domain.begin(), domain.end());
    zone_records_ = {.all = {{Type::ptr, to_wire(owner)}}};
    writer.add(zone_records_.all.front());
    return Code::no_error;
}

std::optional<Records> Responder::zone_records(const Question& question, std::size_t labels,
                                               const Endpoint& from) const {
    Records records;
    if (question.name.size() == labels) {
        Name server = question.name;
        server.emplace(server.begin(), kServerLabel);
        if (question.type == Type::ns) records.all.push_back({Type::ns, to_wire(server)});
        return records;
    }
    if (question.name.size() != labels + 1 || question.name.front() != kServerLabel)
        return std::nullopt;
    std::set<std::string> seen;  // One address can be bound with several ports.
    for (const Endpoint& address : options_.own_addresses) {
        const auto bytes = address_bytes(address);
        if (!bytes || (address.is_loopback() && !is_this_host(from))) continue;
        Record record = address_record(*bytes);
        const bool is_wanted = record.type == question.type || question.type == Type::any;
        if (is_wanted && seen.insert(*bytes).second) records.all.push_back(std::move(record));
    }
    return records;
}

std::expected<Place, Code> Responder::place_of(const Name& name, std::size_t labels) {
    Place place = GV_TRY(overlay_of(source_, name, labels));
    const control::ServiceLookup& lookup = place.services->lookup();
    if (!lookup.is_settled()) return std::unexpected(Code::server_failure);
    if (place.subject.kind != Subject::Kind::service) return place;
    const std::string label = control::dns_label(place.subject.label);
    const std::vector<std::string> alike = lookup.names_like(label);
    if (alike.empty()) {
        place.services->readers().note(
            {.kind = control::ReaderKind::dns, .name = label, .is_unknown = true});
        return std::unexpected(lookup.knows(label) ? Code::no_such_name : Code::server_failure);
    }
    if (alike.size() > 1 && clashes_.size() < kDnsClashesMax && clashes_.insert(label).second)
        options_.on_clash(alike);
    const std::string* const meant = service_meant(alike, place.subject.label);
    if (meant == nullptr) {
        ++counters_.ambiguous;
        return std::unexpected(Code::server_failure);
    }
    if (!lookup.knows(*meant)) return std::unexpected(Code::server_failure);
    place.service = *meant;
    place.outlook = place.services->outlook(*meant);
    place.services->readers().note({.kind = control::ReaderKind::dns, .name = *meant});
    place.services->readers().note_caller(*meant, wish_of(place.subject), control::Asking::once,
                                          {});
    return place;
}

bool Responder::has_names_below(const Name& name, std::size_t labels) {
    const auto is_below = [&](const Name& domain) { return ends_with(domain, name); };
    if (std::ranges::any_of(options_.domains, is_below)) return true;
    const std::string end = '.' + to_text(NameView(name).first(name.size() - labels));
    const auto has_end = [&](const std::string& overlay) { return overlay.ends_with(end); };
    if (std::ranges::any_of(options_.overlays(), has_end)) return true;
    const Subject subject = subject_of(name, labels);
    if (subject.kind != Subject::Kind::node) return false;
    const auto services = source_(subject.overlay);
    if (!services) return false;
    const control::ServiceLookup& lookup = (*services)->lookup();
    if (parents_.overlay != subject.overlay || parents_.index != lookup.indexes().hosts)
        parents_ = {subject.overlay, lookup.indexes().hosts, member_parents(lookup)};
    return parents_.labels.contains(control::dns_label(subject.label));
}

Records* Responder::find(Instant now, const Place& place, const Question& question) {
    const control::ServiceLookup& lookup = place.services->lookup();
    const std::uint64_t index =
        place.service.empty() ? lookup.indexes().hosts : lookup.index_of(place.service);
    std::pair key(to_wire(question.name), question.type);
    if (const auto found = cache_.find(key); found != cache_.end()) {
        Entry& entry = found->second;
        const bool has_same_hosts =
            entry.until == kNever ||
            (now < entry.until && entry.version == host_addresses_.version());
        if (entry.service == place.service && entry.index == index &&
            entry.outlook == place.outlook && has_same_hosts)
            return &entry.records;
        cached_ -= 1 + entry.records.all.size();
        cache_.erase(found);
    }
    Search search{now};
    auto records = make_records(place, question.type, search);
    if (!records) return nullptr;
    if (cached_ + 1 + records->all.size() > kDnsCachedMax) {
        cache_.clear();
        cached_ = 0;
    }
    cached_ += 1 + records->all.size();
    Entry& entry = cache_[std::move(key)];
    entry = {place.service, index, *std::move(records), search.until, host_addresses_.version(),
             place.outlook};
    return &entry.records;
}

std::optional<Records> Responder::make_records(const Place& place, Type type, Search& search) {
    if (place.service.empty()) return other_records(place.services->lookup(), place.subject, type);
    const InstanceRules rules{options_.is_only_passing,
                              [&](const Name& name) { return follow(name, search); },
                              place.subject.is_drawn && has_own_ipv4(place.services->lookup())};
    return service_records(place.services->find(place.service), *place.outlook, place.subject, type,
                           rules);
}

Addresses Responder::follow(const Name& name, Search& search) {
    const std::size_t labels = domain_labels(name);
    if (labels == 0) {
        search.until = std::min(search.until, search.now + HostAddresses::kPatience);
        return host_addresses_.find(search.now, to_text(name));
    }
    // The result is not kept: what is followed changes by itself, and must see each reader.
    search.until = search.now;
    if (const auto known = search.followed.find(name); known != search.followed.end())
        return known->second;
    const auto place = place_of(name, labels);
    if (!place)
        return {.doubt = place.error() == Code::no_such_name ? Doubt::none : Doubt::unknown};
    if (!place->service.empty()) {
        if (search.followed.size() == kDnsFollowedMax) return {.doubt = Doubt::unknown};
        search.followed.try_emplace(name);  // A loop ends here, without further addresses.
    }
    Records records = make_records(*place, Type::any, search).value_or(Records());
    Addresses addresses{.doubt = records.doubt};
    for (Record& record : records.all) addresses.all.push_back(std::move(record.data));
    if (!place->service.empty()) search.followed[name] = addresses;
    return addresses;
}

/// Draws only as many as fit, so that the work depends on the size of the answer alone.
void Responder::add_shuffled(std::vector<Record>& records, AnswerWriter& writer) {
    std::size_t count = records.size();
    const bool are_addresses =
        count > 0 && (records.front().type == Type::a || records.front().type == Type::aaaa);
    if (are_addresses && options_.addresses_max > 0)
        count = std::min<std::size_t>(count, options_.addresses_max);
    for (std::size_t next = 0; next < count; ++next) {
        const std::size_t drawn = next + random_.below(records.size() - next);
        if (drawn != next) std::swap(records[next], records[drawn]);
        if (!writer.add(records[next])) return;
    }
}

void Responder::add_drawn(const Records& records, AnswerWriter& writer) {
    const std::vector<std::uint64_t>& sums = records.weight_sums;
    const auto drawn = std::ranges::upper_bound(sums, random_.below(sums.back()));
    // A resolver that kept the answer would send all its clients to this instance.
    writer.forbid_caching();
    writer.add(records.all[static_cast<std::size_t>(drawn - sums.begin())]);
}

}  // namespace grapevine::dns
