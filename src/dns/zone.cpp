#include "dns/zone.hpp"

#include <algorithm>
#include <bit>
#include <span>

#include "base/subnet.hpp"
#include "base/text.hpp"
#include "control/services_lookup.hpp"

namespace grapevine::dns {
namespace {

using Kind = Subject::Kind;

std::optional<Kind> kind_of(std::string_view label) {
    if (label == "service") return Kind::service;
    if (label == "node") return Kind::node;
    if (label == "addr") return Kind::address;
    return std::nullopt;
}

bool has_underscore(const std::string& label) {
    return label.starts_with('_');
}

/// `front`: the labels before "service".
void read_service(NameView front, Subject& subject) {
    if (!std::ranges::all_of(front, has_underscore) || front.size() > 2) {
        subject.label = front.back();
        subject.tag = to_text(front.first(front.size() - 1));
    } else if (front.size() == 1) {
        subject.kind = Kind::parent;
    } else {
        subject.label = front[0].substr(1);
        const bool is_protocol = front[1] == "_tcp" || front[1] == "_udp";
        if (!is_protocol) subject.tag = front[1].substr(1);
    }
}

std::string bytes_of(const Endpoint& address) {
    return std::string(as_text(ByteView(address.ip).last(address.is_v4() ? 4 : 16)));
}

/// The best of each family.
std::vector<std::string> addresses_of(const control::ServiceHost& host) {
    std::vector<std::string> best;
    for (const Endpoint& address : host.addresses) {
        auto bytes = address_bytes(address);
        if (!bytes) continue;
        const bool has_family = std::ranges::any_of(
            best, [&](const std::string& other) { return other.size() == bytes->size(); });
        if (!has_family) best.push_back(*std::move(bytes));
    }
    return best;
}

/// Keeps the records of one type, each once.
class Collector {
public:
    explicit Collector(Type type) : type_(type) {}

    void add(Record record) {
        // A part of the records is a legal answer to ANY (RFC 8482).
        const bool is_wanted =
            record.type == type_ || (type_ == Type::any && is_address(record.type));
        if (is_wanted && is_new(record.data)) records_.all.push_back(std::move(record));
    }
    void add(const std::vector<std::string>& addresses, const control::Labels& texts) {
        records_.has_addresses |= !addresses.empty();
        for (const std::string& address : addresses) add(address_record(address));
        if (type_ != Type::txt) return;
        for (const auto& [key, value] : texts) add(text_record(key + '=' + value));
    }
    /// As `add(addresses_of(host), {})`, without the lists that take most of its time.
    void add_best_of(std::span<const Endpoint> addresses) {
        for (const Endpoint& address : addresses) {
            if (needs_scope(address)) continue;
            records_.has_addresses = true;
            if (address.is_v4() == (type_ == Type::a))
                return add(address_record(bytes_of(address)));
        }
    }
    /// Before the first record.
    void expect(std::size_t count) {
        places_.assign(std::bit_ceil(2 * count + 1), 0);
        if (type_ != Type::aaaa) records_.all.reserve(count);
    }
    void add(Doubt doubt) { records_.doubt = std::max(records_.doubt, doubt); }
    [[nodiscard]] Records take() { return std::move(records_); }

    static bool is_address(Type type) { return type == Type::a || type == Type::aaaa; }

private:
    /// Notes that `data` will be that of the next record, unless an earlier one has it. A set of
    /// the standard library would allocate for each of thousands of records.
    bool is_new(const std::string& data) {
        if (2 * records_.all.size() >= places_.size()) {
            constexpr std::size_t kSlotsMin = 16;
            places_.assign(std::max(kSlotsMin, 4 * places_.size()), 0);
            for (std::uint32_t place = 0; const Record& each : records_.all)
                slot_of(each.data) = ++place;
        }
        std::uint32_t& slot = slot_of(data);
        if (slot != 0) return false;
        slot = static_cast<std::uint32_t>(records_.all.size() + 1);
        return true;
    }
    std::uint32_t& slot_of(const std::string& data) {
        for (std::size_t at = std::hash<std::string>()(data);; ++at) {
            std::uint32_t& slot = places_[at & (places_.size() - 1)];
            if (slot == 0 || records_.all[slot - 1].data == data) return slot;
        }
    }

    Type type_;
    std::vector<std::uint32_t> places_;  ///< A hash table of the records' places, from 1.
    Records records_;
};

bool needs_addresses(Type type) {
    return Collector::is_address(type) || type == Type::any || type == Type::srv;
}

/// The addresses that instances have from their hosts, copied side by side. Rows and hosts are
/// scattered over the heap. In loops as short as these, the processor fetches many of them at once.
class HostAddressesOfRows {
public:
    explicit HostAddressesOfRows(const std::vector<const control::ServiceRow*>& rows) {
        std::vector<std::span<const Endpoint>> scattered(rows.size());
        for (std::size_t at = 0; at < rows.size(); ++at) {
            const control::ServiceRow& row = *rows[at];
            if (!row.instance.has_own_address && row.host) scattered[at] = row.host->addresses;
        }
        all_.reserve(rows.size());
        for (const std::span<const Endpoint> addresses : scattered) {
            for (const Endpoint& each : addresses) all_.push_back(each);
            ends_.push_back(all_.size());
        }
    }

    [[nodiscard]] std::span<const Endpoint> of(std::size_t row) const {
        return std::span(all_).subspan(ends_[row], ends_[row + 1] - ends_[row]);
    }

private:
    std::vector<Endpoint> all_;
    std::vector<std::size_t> ends_{0};
};

/// Where an instance is.
struct Location {
    Name name;
    std::vector<std::string> addresses;
    bool is_host_name = false;  ///< Its addresses are still to be found.
};

/// Nothing if its address cannot stand in an answer. Other members choose that text. The name is
/// left out unless it is needed: to make it takes most of the time.
std::optional<Location> locate(const control::ServiceRow& row, NameView suffix, bool needs_name) {
    const control::ServiceInstance& instance = row.instance;
    Location location;
    if (!instance.has_own_address) {
        if (!row.host) return std::nullopt;
        location.addresses = addresses_of(*row.host);
        if (needs_name || location.addresses.empty())
            location.name = {control::dns_label(row.host->name), "node"};
    } else if (const auto address = parse_address(instance.address)) {
        location.addresses = {bytes_of(*address)};
        if (needs_name) location.name = {to_hex(as_bytes(location.addresses.front())), "addr"};
    } else {
        auto name = parse_name(instance.address);
        if (!name) return std::nullopt;
        return Location{*std::move(name), {}, true};
    }
    if (!location.name.empty())
        location.name.insert(location.name.end(), suffix.begin(), suffix.end());
    return location;
}

/// The spellings of the tag that select an instance: its own if an instance has it, else all that
/// give the same label.
std::set<std::string> tags_meant(const control::ServiceRows& rows, const std::string& tag) {
    const std::string label = control::dns_label(tag);
    std::set<std::string> exact;
    std::set<std::string> alike;
    for (const auto& row : rows) {
        for (const std::string& own : row->instance.tags) {
            if (control::dns_label(own) == label)
                (to_lower(own) == tag ? exact : alike).insert(own);
        }
    }
    return exact.empty() ? alike : exact;
}

/// The first `end` labels of `name` are [[TAG.]NAME.]WORD.
Subject subject_before_word(NameView name, std::size_t end, std::size_t domain_labels) {
    Subject subject{.kind = end == 1 ? Kind::parent : Kind::service,
                    .overlay = to_text(name.first(name.size() - domain_labels).subspan(end)),
                    .suffix = name.subspan(end)};
    if (end > 1) read_service(name.first(end - 1), subject);
    return subject;
}

void add_instance(Collector& records, const control::ServiceRow& row, NameView suffix, Type type,
                  const InstanceRules& rules) {
    auto location = locate(row, suffix, type == Type::srv);
    if (!location) return;
    if (location->is_host_name && needs_addresses(type)) {
        Addresses found = rules.addresses_of(location->name);
        location->addresses = std::move(found.all);
        // An SRV record is complete without the addresses of its target.
        if (type != Type::srv) records.add(found.doubt);
    }
    records.add(location->addresses, row.instance.metadata);
    if (type != Type::srv) return;
    Record record = service_record(weight_of(row), static_cast<std::uint16_t>(row.instance.port),
                                   location->name);
    record.addresses = std::move(location->addresses);
    records.add(std::move(record));
}

/// The records among which an answer draws. Those of one instance share its weight.
Records weighted_records(const std::vector<const control::ServiceRow*>& rows, NameView suffix,
                         Type type, const InstanceRules& rules) {
    // An instance with the weight 0 gets 1 on this scale, so it is in effect a last resort.
    constexpr std::uint64_t kScale = 1U << 24U;
    const Type collected = Collector::is_address(type) ? Type::any : type;
    Records records;
    std::uint64_t sum = 0;
    bool all_have_ipv4 = true;
    bool all_have_type = true;
    for (const control::ServiceRow* row : rows) {
        Collector collector(collected);
        add_instance(collector, *row, suffix, collected, rules);
        Records own = collector.take();
        records.has_addresses |= own.has_addresses;
        records.doubt = std::max(records.doubt, own.doubt);
        if (own.all.empty()) continue;
        all_have_ipv4 &= std::ranges::count(own.all, Type::a, &Record::type) > 0;
        if (type != collected)
            std::erase_if(own.all, [type](const Record& each) { return each.type != type; });
        all_have_type &= !own.all.empty();
        for (Record& record : own.all) {
            sum += std::max<std::uint64_t>(weight_of(*row) * kScale / own.all.size(), 1);
            records.weight_sums.push_back(sum);
            records.all.push_back(std::move(record));
        }
    }
    // Clients prefer IPv6, so the few instances that have it would get all requests.
    if (type == Type::aaaa && !all_have_type && all_have_ipv4 && rules.has_own_ipv4)
        return {.has_addresses = true, .doubt = records.doubt};
    return records;
}

}  // namespace

std::vector<const control::ServiceRow*> rows_with_tag(const control::ServiceRows& rows,
                                                      const std::string& tag) {
    const auto tags = tag.empty() ? std::set<std::string>() : tags_meant(rows, tag);
    const auto is_tag = [&](const std::string& own) { return tags.contains(own); };
    std::vector<const control::ServiceRow*> wanted;
    for (const auto& row : rows) {
        if (tag.empty() || std::ranges::any_of(row->instance.tags, is_tag))
            wanted.push_back(row.get());
    }
    return wanted;
}

std::uint16_t weight_of(const control::ServiceRow& row) {
    const bool has_warning = row.instance.status == control::ServiceStatus::warning;
    return row.consul && has_warning ? row.consul->given.warning_weight
                                     : static_cast<std::uint16_t>(row.instance.weight);
}

const std::string* service_meant(const std::vector<std::string>& alike, const std::string& label) {
    if (alike.size() == 1) return &alike.front();
    if (const auto same = std::ranges::find(alike, label); same != alike.end()) return &*same;
    const auto differs_in_case = [&](const std::string& name) { return to_lower(name) == label; };
    if (std::ranges::count_if(alike, differs_in_case) != 1) return nullptr;
    return &*std::ranges::find_if(alike, differs_in_case);
}

std::optional<std::string> address_bytes(const Endpoint& address) {
    const bool is_link_local = address.ip[0] == 0xfe && (address.ip[1] & 0xc0U) == 0x80;
    if (is_link_local) return std::nullopt;
    return bytes_of(address);
}

Subject subject_of(NameView name, std::size_t domain_labels) {
    const NameView own = name.first(name.size() - domain_labels);
    Subject subject;
    // The last such word counts: a service can be called "node".
    std::size_t end = own.size();
    while (end > 0 && !kind_of(own[end - 1])) --end;
    NameView front;
    if (end > 0) {
        subject.kind = *kind_of(own[end - 1]);
        front = own.first(end - 1);
    } else {
        while (end < own.size() && has_underscore(own[end])) ++end;
        subject.kind = Kind::service;
        front = own.first(end);
    }
    subject.overlay = to_text(own.subspan(end));
    subject.suffix = name.subspan(end);
    if (front.empty()) {
        subject.kind = Kind::parent;
    } else if (subject.kind == Kind::service) {
        read_service(front, subject);
    } else {
        subject.label = to_text(front);
    }
    return subject;
}

std::optional<Subject> subject_with_policy(NameView name, std::size_t domain_labels) {
    const NameView own = name.first(name.size() - domain_labels);
    std::size_t end = own.size();
    while (end > 0 && own[end - 1] != "query" && own[end - 1] != "all") --end;
    if (end == 0) return std::nullopt;
    using enum control::Policy::Kind;
    Subject subject = subject_before_word(name, end, domain_labels);
    subject.policy = control::Policy{own[end - 1] == "query" ? near : all};
    return subject;
}

std::optional<Subject> drawn_subject(NameView name, std::size_t domain_labels) {
    std::size_t end = name.size() - domain_labels;
    while (end > 0 && name[end - 1] != "one") --end;
    if (end == 0) return std::nullopt;
    Subject subject = subject_before_word(name, end, domain_labels);
    subject.is_drawn = true;
    return subject;
}

Records service_records(const control::ServiceView& service, const control::Outlook& outlook,
                        const Subject& subject, Type type, const InstanceRules& rules) {
    auto wanted = rows_with_tag(service.list->rows(), subject.tag);
    std::erase_if(wanted, [&](const control::ServiceRow* row) {
        return rules.is_only_passing && row->instance.status == control::ServiceStatus::warning;
    });
    const control::Choice choice(outlook, subject.policy.value_or(outlook.policy),
                                 std::move(wanted));
    const std::vector<const control::ServiceRow*> used = choice.used();
    if (subject.is_drawn && needs_addresses(type))
        return weighted_records(used, subject.suffix, type, rules);
    Collector records(type);
    if (needs_addresses(type)) records.expect(used.size());
    const HostAddressesOfRows of_hosts(used);
    for (std::size_t at = 0; at < used.size(); ++at) {
        if (Collector::is_address(type) && !of_hosts.of(at).empty()) {
            records.add_best_of(of_hosts.of(at));
        } else {
            add_instance(records, *used[at], subject.suffix, type, rules);
        }
    }
    return records.take();
}

std::optional<Records> other_records(const control::ServiceLookup& lookup, const Subject& subject,
                                     Type type) {
    Collector records(type);
    if (subject.kind == Kind::node) {
        const auto host = lookup.host_named(control::dns_label(subject.label));
        if (!host || !host->is_listed()) return std::nullopt;
        records.add(addresses_of(*host), host->labels);
    } else if (subject.kind == Kind::address) {
        const auto bytes = from_hex(subject.label);
        if (!bytes || (bytes->size() != 4 && bytes->size() != 16)) return std::nullopt;
        records.add({std::string(as_text(*bytes))}, {});
    }
    return records.take();
}

std::set<std::string> member_parents(const control::ServiceLookup& lookup) {
    std::set<std::string> parents;
    lookup.visit_hosts([&](const control::HostBrief& host) {
        if (!host.is_listed) return;
        const std::string label = control::dns_label(lookup.host(host.id).value().name);
        for (std::size_t at = 1; at + 1 < label.size(); ++at) {
            if (label[at] == '-') parents.insert(label.substr(at + 1));
        }
    });
    return parents;
}

}  // namespace grapevine::dns
