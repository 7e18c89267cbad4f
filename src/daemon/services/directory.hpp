#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "client/event_log.hpp"
#include "control/control.hpp"
#include "runtime/loop.hpp"
#include "service/catalogue.hpp"
#include "service/settling.hpp"

namespace grapevine::daemon {

/// Keeps the catalogue of one overlay up to date: reads the entries of the shared map and the
/// members once, and then follows what the overlay reports. Reports changes to the log of the
/// overlay and to listeners. On the thread of the API.
///
/// Instances must be signed by their host. Their signatures are checked as they arrive, at the
/// start in small pages, so that ten thousand do not hold up the API.
class ServiceDirectory final : public control::ServiceLookup {
public:
    /// `control` outlives us.
    ServiceDirectory(runtime::Loop& loop, control::Control& control, std::string overlay,
                     std::shared_ptr<client::EventLog> log);
    ~ServiceDirectory() override;

    /// The overlay runs (again). `loaded` is called when all is read.
    void start(const control::OverlayView& overlay, std::function<void()> loaded);

    /// Some of what the overlay reported was lost.
    void read_again();

    /// Handles a log item of the overlay. True: it is an entry of services, and only used here.
    bool note(const control::LogItem& item);

    /// Calls `changed` after a change of an entry of our own host: perhaps by somebody else.
    void on_own_entry(std::function<void()> changed) { on_own_entry_ = std::move(changed); }

    /// Calls `settled` once, when `is_settled` becomes true.
    void on_settled(std::function<void()> settled) { on_settled_ = std::move(settled); }

    /// Of any name if `name` is empty.
    [[nodiscard]] std::shared_ptr<void> on_change(const std::string& name,
                                                  std::function<void()> wake);

    [[nodiscard]] const service::Catalogue& catalogue() const { return catalogue_; }
    [[nodiscard]] MemberId self() const { return self_id_; }
    /// The address of this host, as others reach it.
    [[nodiscard]] const std::string& own_address() const { return own_address_; }

    // -- control::ServiceLookup --
    bool is_settled() const override { return !settling_; }
    control::ServiceIndexes indexes() const override { return catalogue_.indexes(); }
    std::uint64_t index_of(const std::string& name) const override {
        return catalogue_.index_of(name);
    }
    std::vector<std::string> names_like(const std::string& label) const override {
        return catalogue_.names_like(label);
    }
    std::vector<control::ServiceHost> hosts() const override { return catalogue_.hosts(); }
    std::optional<control::ServiceHost> host(const std::string& id) const override;
    std::optional<control::ServiceHost> host_named(std::string_view name) const override {
        return catalogue_.host_named(name);
    }
    std::optional<control::ServiceHost> own_host() const override {
        return catalogue_.host(self_id_);
    }
    std::vector<control::ServiceInstance> find_on(const std::string& host_id) const override;

private:
    using Wakes = std::vector<std::weak_ptr<std::function<void()>>>;

    void read(std::string after);
    void read_members();
    void take(const control::StateEntryView& entry);
    void take(const control::MemberView& member, control::MemberEvent kind);
    void drain();
    /// True if it has settled just now.
    bool settle();
    void wake(const std::string& name);
    /// Drops the handles of this name that have ended.
    void tidy(const std::string& name);
    [[nodiscard]] service::Moment moment() const;

    runtime::Loop& loop_;
    control::Control& control_;
    std::string overlay_;
    std::shared_ptr<client::EventLog> log_;
    service::Catalogue catalogue_;
    MemberId self_id_;
    std::string own_address_;
    std::function<void()> on_own_entry_;
    std::function<void()> on_settled_;
    std::function<void()> loaded_;
    std::optional<service::Settling> settling_{std::in_place};  ///< Until it is over.
    std::uint64_t reported_index_ = 0;
    std::uint64_t reading_ = 0;  ///< Number of the reading that counts.
    bool is_reading_ = false;
    /// Keys that have changed since the reading began: a page that comes later may be older. As
    /// many as the shared map has.
    std::set<std::string> changed_;
    std::map<std::string, Wakes, std::less<>> wakes_;  ///< By name; "": of any.
    runtime::Timer timer_;
    std::shared_ptr<ServiceDirectory*> self_;
};

}  // namespace grapevine::daemon
