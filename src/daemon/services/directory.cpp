#include "daemon/services/directory.hpp"

#include <algorithm>
#include <utility>

#include "base/endpoint.hpp"
#include "base/overloaded.hpp"
#include "base/text.hpp"
#include "crypto/signed_bytes.hpp"
#include "runtime/clock.hpp"

namespace grapevine::daemon {
namespace {

/// Some milliseconds of signatures.
constexpr std::size_t kPageEntries = 32;

/// The civil time in the version of an entry: the upper 48 bits of a hybrid logical clock.
std::int64_t written_ms(Stamp version) {
    return static_cast<std::int64_t>(version.value() >> 16U);
}

MemberId member_id(const std::string& text) {
    return MemberId(parse_number<std::uint64_t>(text, 16).value_or(0));
}

/// "10.0.0.7" of "10.0.0.7:9471".
std::string address_of(const std::string& endpoint) {
    const auto parsed = Endpoint::parse(endpoint);
    return parsed ? ip_to_string(*parsed) : endpoint;
}

bool is_service_key(const std::string& key) {
    return key.starts_with(service::kPrefix);
}

}  // namespace

ServiceDirectory::ServiceDirectory(runtime::Loop& loop, control::Control& control,
                                   std::string overlay, std::shared_ptr<client::EventLog> log)
    : loop_(loop),
      control_(control),
      overlay_(std::move(overlay)),
      log_(std::move(log)),
      catalogue_(runtime::wall_now()),
      timer_(loop,
             [this] {
                 catalogue_.advance(moment());
                 drain();
             }),
      self_(std::make_shared<ServiceDirectory*>(this)) {}

ServiceDirectory::~ServiceDirectory() {
    *self_ = nullptr;
    wake({});
}

service::Moment ServiceDirectory::moment() const {
    return {loop_.now(), runtime::wall_now().unix_ms};
}

// -- Reading --

void ServiceDirectory::start(const control::OverlayView& overlay, std::function<void()> loaded) {
    self_id_ = overlay.id;
    catalogue_.set_self(self_id_);
    if (!overlay.advertise.empty()) own_address_ = address_of(overlay.advertise.front());
    loaded_ = std::move(loaded);
    if (settling_) settling_ = {.started_at = loop_.now(), .has_seeds = !overlay.seeds.empty()};
    read_members();
    read({});
}

void ServiceDirectory::read(std::string after) {
    const bool is_first = after.empty();
    if (is_first) {
        ++reading_;
        is_reading_ = true;
        changed_.clear();
        catalogue_.begin_load();
    }
    const auto take_page = [self = self_,
                            number = reading_](const Outcome<control::StatePage>& page) {
        if (*self == nullptr || (*self)->reading_ != number) return;
        ServiceDirectory& us = **self;
        // Refused: the overlay has ended meanwhile. Its next start reads again.
        if (!page) return;
        for (const control::StateEntryView& entry : page->entries) {
            if (!us.changed_.contains(entry.key)) us.take(entry);
        }
        if (!page->next.empty()) return us.read(page->next);
        us.is_reading_ = false;
        us.changed_.clear();
        us.catalogue_.end_load(us.moment());
        if (us.settling_) us.settling_->had_instances = us.catalogue_.size() > 0;
        us.drain();
        if (us.loaded_) std::exchange(us.loaded_, {})();
    };
    control_.on(
        overlay_,
        [list = control::ListState{std::string(service::kPrefix), std::move(after), kPageEntries}](
            control::OverlayMap& overlay, control::Reply<control::StatePage> listed) {
            overlay.list_state(list, std::move(listed));
        },
        take_page);
}

void ServiceDirectory::read_again() {
    read_members();
    read({});
}

void ServiceDirectory::read_members() {
    control_.on(
        overlay_, [](const control::Overlay& overlay) { return overlay.members(); },
        [self = self_](const Outcome<std::vector<control::MemberView>>& members) {
            // Refused: the overlay has ended meanwhile. Its next start reads again.
            if (*self == nullptr || !members) return;
            for (const control::MemberView& member : *members)
                (*self)->take(member, control::MemberEvent::joined);
            (*self)->drain();
        });
}

// -- Following --

bool ServiceDirectory::note(const control::LogItem& item) {
    return std::visit(Overloaded{
                          [&](const control::LogItem::State& state) {
                              if (!is_service_key(state.key)) return false;
                              if (is_reading_) changed_.insert(state.key);
                              if (state.entry) {
                                  take(*state.entry);
                              } else if (const auto name = service::parse_key(state.key)) {
                                  catalogue_.take_entry(moment(), *name, std::nullopt, 0);
                                  if (name->host == self_id_ && on_own_entry_) on_own_entry_();
                              }
                              drain();
                              return true;
                          },
                          [&](const control::LogItem::StateReload&) {
                              read({});
                              return false;
                          },
                          [&](const control::LogItem::Member& change) {
                              take(change.member, change.kind);
                              drain();
                              return false;
                          },
                          [&](const control::LogItem::Members& changes) {
                              for (const control::MemberView& member : changes.members)
                                  take(member, changes.kind);
                              drain();
                              return false;
                          },
                          [&](const control::LogItem::View& view) {
                              if (!settling_) return false;
                              settling_->has_steady_view = view.size > 1;
                              drain();
                              return false;
                          },
                          [](const auto& /*nothing about services*/) { return false; },
                      },
                      item.what);
}

void ServiceDirectory::take(const control::StateEntryView& entry) {
    const auto name = service::parse_key(entry.key);
    if (!name) return;
    std::optional<ByteView> content = as_bytes(entry.value);
    if (!name->id.empty()) {
        content =
            crypto::open_signed(name->host, service::signed_place(overlay_, entry.key), *content);
    }
    catalogue_.take_entry(moment(), *name, content, written_ms(entry.version));
    if (name->host == self_id_ && on_own_entry_) on_own_entry_();
}

void ServiceDirectory::take(const control::MemberView& member, control::MemberEvent kind) {
    if (member.is_self && !member.addresses.empty()) {
        own_address_ = ip_to_string(member.addresses.front());
    }
    if (kind == control::MemberEvent::forgotten)
        return catalogue_.forget_member(moment(), member.id);
    catalogue_.take_member(moment(), member);
}

// -- Reporting --

void ServiceDirectory::drain() {
    using Catalogue = service::Catalogue;
    const auto report = [this](std::string kind, control::ServiceInstance& instance) {
        control::LogItem::Service item{
            std::move(kind), std::make_shared<const control::ServiceInstance>(std::move(instance))};
        log_->append(loop_.now(), {0, runtime::wall_now(), std::move(item)});
    };
    while (auto action = catalogue_.poll()) {
        std::visit(Overloaded{
                       [&](Catalogue::Changed& changed) { report("changed", changed.instance); },
                       [&](Catalogue::Removed& removed) { report("removed", removed.instance); },
                       [&](const Catalogue::Woken& woken) { wake(woken.name); },
                   },
                   *action);
    }
    const std::uint64_t index = catalogue_.indexes().all;
    const bool is_changed = std::exchange(reported_index_, index) != index;
    if (settle() || is_changed) wake({});
    timer_.arm(std::min(catalogue_.deadline(), settling_ ? settling_->deadline() : kNever));
}

bool ServiceDirectory::settle() {
    if (!settling_) return false;
    settling_->is_read = catalogue_.is_loaded() && !is_reading_ && own_host();
    settling_->has_unknown_hosts = catalogue_.has_unknown_hosts();
    if (!settling_->is_over(loop_.now())) return false;
    settling_.reset();
    if (on_settled_) on_settled_();
    return true;
}

std::optional<control::ServiceHost> ServiceDirectory::host(const std::string& id) const {
    return catalogue_.host(member_id(id));
}

std::vector<control::ServiceInstance> ServiceDirectory::find_on(const std::string& host_id) const {
    return catalogue_.find_on(member_id(host_id), moment().unix_ms);
}

std::shared_ptr<void> ServiceDirectory::on_change(const std::string& name,
                                                  std::function<void()> wake) {
    using Wake = std::function<void()>;
    const auto end = [self = self_, name](Wake* ended) {
        delete ended;
        if (*self != nullptr) (*self)->tidy(name);
    };
    std::shared_ptr<Wake> handle(new Wake(std::move(wake)), end);
    wakes_[name].push_back(handle);
    return handle;
}

void ServiceDirectory::wake(const std::string& name) {
    const auto found = wakes_.find(name);
    if (found == wakes_.end()) return;
    // A copy, because those that are woken may add and end handles.
    const Wakes now = found->second;
    for (const auto& weak : now) {
        if (const auto handle = weak.lock()) (*handle)();
    }
}

void ServiceDirectory::tidy(const std::string& name) {
    const auto found = wakes_.find(name);
    if (found == wakes_.end()) return;
    std::erase_if(found->second, [](const auto& weak) { return weak.expired(); });
    if (found->second.empty()) wakes_.erase(found);
}

}  // namespace grapevine::daemon
