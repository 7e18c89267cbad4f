#include "dns/zone.hpp"

#include <algorithm>
#include <set>

#include "base/subnet.hpp"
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
        subject.label = control::dns_label(front.back());
        subject.tag = control::dns_label(to_text(front.first(front.size() - 1)));
    } else if (front.size() == 1) {
        subject.kind = Kind::parent;
    } else {
        subject.label = control::dns_label(front[0].substr(1));
        const bool is_protocol = front[1] == "_tcp" || front[1] == "_udp";
        if (!is_protocol) subject.tag = control::dns_label(front[1].substr(1));
    }
}

std::string bytes_of(const Endpoint& address) {
    return std::string(as_text(ByteView(address.ip).last(address.is_v4() ? 4 : 16)));
}

/// The best of each family. DNS cannot name the interface that a link-local address needs.
std::vector<std::string> addresses_of(const control::ServiceHost& host) {
    std::vector<std::string> best;
    for (const Endpoint& address : host.addresses) {
        const bool is_link_local = address.ip[0] == 0xfe && (address.ip[1] & 0xc0U) == 0x80;
        std::string bytes = bytes_of(address);
        const bool has_family = std::ranges::any_of(
            best, [&](const std::string& other) { return other.size() == bytes.size(); });
        if (!is_link_local && !has_family) best.push_back(std::move(bytes));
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
        if (is_wanted && seen_.insert(record.data).second) records_.push_back(std::move(record));
    }
    void add(const std::vector<std::string>& addresses, const control::Labels& texts) {
        for (const std::string& address : addresses) add(address_record(address));
        if (type_ != Type::txt) return;
        for (const auto& [key, value] : texts) add(text_record(key + '=' + value));
    }
    [[nodiscard]] std::vector<Record> take() { return std::move(records_); }

    static bool is_address(Type type) { return type == Type::a || type == Type::aaaa; }

private:
    Type type_;
    std::set<std::string> seen_;
    std::vector<Record> records_;
};

/// Where an instance is.
struct Location {
    Name name;
    std::vector<std::string> addresses;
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
        return Location{*std::move(name), {}};
    }
    if (!location.name.empty())
        location.name.insert(location.name.end(), suffix.begin(), suffix.end());
    return location;
}

bool is_chosen(const control::ServiceInstance& instance, const std::string& tag) {
    const auto is_tag = [&](const std::string& own) { return control::dns_label(own) == tag; };
    return instance.is_available && (tag.empty() || std::ranges::any_of(instance.tags, is_tag));
}

std::optional<std::vector<Record>> service_records(const control::Services& services,
                                                   const Subject& subject, Type type) {
    const std::vector<std::string> names = services.lookup().names_like(subject.label);
    if (names.empty()) return std::nullopt;
    Collector records(type);
    Collector aliases(Type::cname);
    bool has_addresses = false;
    for (const std::string& name : names) {
        const control::ServiceView view = services.find(name);
        for (const auto& row : view.list->rows()) {
            const control::ServiceInstance& instance = row->instance;
            if (!is_chosen(instance, subject.tag)) continue;
            auto location = locate(*row, subject.suffix, type == Type::srv);
            if (!location) continue;
            has_addresses |= !location->addresses.empty();
            if (!has_addresses) aliases.add({Type::cname, to_wire(location->name)});
            records.add(location->addresses, instance.metadata);
            if (type != Type::srv) continue;
            Record record =
                service_record(static_cast<std::uint16_t>(instance.weight),
                               static_cast<std::uint16_t>(instance.port), location->name);
            record.addresses = std::move(location->addresses);
            records.add(std::move(record));
        }
    }
    // An alias cannot stand beside addresses.
    const bool takes_alias = Collector::is_address(type) || type == Type::cname;
    return takes_alias && !has_addresses ? aliases.take() : records.take();
}

}  // namespace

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
        subject.label = control::dns_label(to_text(front));
    }
    return subject;
}

std::optional<std::vector<Record>> records_of(const control::Services& services,
                                              const Subject& subject, Type type) {
    if (subject.kind == Kind::service) return service_records(services, subject, type);
    Collector records(type);
    if (subject.kind == Kind::node) {
        const auto host = services.lookup().host_named(subject.label);
        if (!host || !host->is_listed()) return std::nullopt;
        records.add(addresses_of(*host), host->labels);
    } else if (subject.kind == Kind::address) {
        const auto bytes = from_hex(subject.label);
        if (!bytes || (bytes->size() != 4 && bytes->size() != 16)) return std::nullopt;
        records.add(address_record(std::string(as_text(*bytes))));
    }
    return records.take();
}

}  // namespace grapevine::dns
