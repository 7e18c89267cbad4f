#include "xds/target.hpp"

#include <algorithm>
#include <fmt/core.h>
#include <utility>

#include "control/services_lookup.hpp"
#include "xds/endpoints.hpp"

namespace grapevine::xds {
namespace {

dns::Name labels_of(const std::string& name, const std::vector<dns::Name>& domains) {
    dns::Name labels = dns::parse_name(name).value_or(dns::Name());
    std::size_t domain_size = 0;
    for (const dns::Name& domain : domains) {
        const bool is_below = domain.size() < labels.size() &&
                              std::ranges::equal(domain, dns::NameView(labels).last(domain.size()));
        if (is_below) domain_size = std::max(domain_size, domain.size());
    }
    labels.resize(labels.size() - domain_size);
    for (std::size_t at = 1; at < labels.size(); ++at) {
        if (labels[at] == "service" || labels[at] == "query" || labels[at] == "all") return labels;
    }
    if (name.empty() || name.size() > kServiceNameBytesMax) return {};
    return {name, "service"};
}

}  // namespace

Target::Target(std::string name, const std::vector<dns::Name>& domains, std::function<void()> wake)
    : name_(std::move(name)), labels_(labels_of(name_, domains)), wake_(std::move(wake)) {}

bool Target::refresh(Instant now, const dns::Source& source) {
    if (labels_.empty()) return clear("it is not the name of a service");
    const auto place = dns::overlay_of(source, labels_, 0);
    if (!place && place.error() == dns::Code::no_such_name) {
        constexpr const char* kReason = "there is no such overlay or zone";
        wait(now, kReason);
        return !is_waiting(now) && clear(kReason);
    }
    if (!place || !place->services->lookup().is_settled()) {
        wait(now, "its overlay does not run");
        return false;
    }
    const dns::Subject& subject = place->subject;
    if (subject.kind != dns::Subject::Kind::service)
        return clear("it is not the name of a service");
    const auto alike = place->services->lookup().names_like(control::dns_label(subject.label));
    const std::string* meant =
        alike.empty() ? &subject.label : dns::service_meant(alike, subject.label);
    // A new service with a similar name must not take the list from the clients of the old one.
    if (meant == nullptr && std::ranges::count(alike, service_) > 0) meant = &service_;
    if (meant == nullptr) {
        wait(now, "several services have similar names, and none has exactly this one");
        return false;
    }
    if (!place->services->lookup().knows(*meant)) {
        wait(now, "this host has not joined its overlay yet");
        return false;
    }
    lost_at_ = kNever;
    failure_ = alike.empty() ? "no such service is registered" : "";
    return follow(*place, *meant);
}

void Target::wait(Instant now, const char* reason) {
    lost_at_ = std::min(lost_at_, now);
    failure_ = is_waiting(now) ? "" : reason;
}

bool Target::clear(const char* reason) {
    const bool is_news = !resource_ || index_ != 0;
    if (is_news) ++generation_;
    services_.reset();
    changes_.reset();
    index_ = 0;
    failure_ = reason;
    unfit_.clear();
    set_resource({});
    return is_news;
}

bool Target::follow(const dns::Place& place, const std::string& service) {
    if (services() != place.services || service_ != service) {
        services_ = place.services;
        service_ = service;
        wish_ = dns::wish_of(place.subject);
        changes_ = place.services->on_change(service_, wake_);
        index_ = 0;
        ++generation_;
    }
    const auto outlook = place.services->outlook(service_);
    const std::uint64_t index = place.services->lookup().index_of(service_);
    if (index == index_ && *outlook == *outlook_) return false;
    index_ = index;
    outlook_ = outlook;
    const Endpoints found =
        endpoints_of(*place.services->find(service_).list, *outlook, place.subject);
    unfit_ = found.first_unfit;
    if (found.unfit_count > 1) unfit_ += fmt::format(" (and {} more)", found.unfit_count - 1);
    if (found.weights.empty() && place.services->lookup().is_partial()) {
        index_ = 0;
        return false;
    }
    set_resource(found.weights);
    return true;
}

void Target::set_resource(const Weights& weights) {
    // gRPC keeps a locality that an update leaves out, and its growing pauses between attempts to
    // connect. So one that returns gets a new name.
    const LocalityMarks before = std::exchange(marks_, {});
    const std::uint64_t fresh = resource_ ? index_ : 0;
    for (const auto& [address, weight] : weights)
        marks_[weight] = before.contains(weight) ? before.at(weight) : fresh;
    std::string bytes = assignment_resource(name_, weights, marks_);
    if (!resource_ || *resource_ != bytes)
        resource_ = std::make_shared<const std::string>(std::move(bytes));
}

}  // namespace grapevine::xds
