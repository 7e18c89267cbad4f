#pragma once

#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/endpoint.hpp"
#include "base/ids.hpp"
#include "base/time.hpp"
#include "control/services.hpp"

// The instances of one service, shared by all readers. A change makes a new list, which shares the
// rows that have not changed. What readers derive from a row or a list is kept with it, so the
// first reader does the work and each further one costs a pointer. On the thread of the API only.
namespace grapevine::control {

/// A member, as the host of services.
struct ServiceHost {
    std::string id;
    std::string name;  ///< No other member has it: see service::HostNames.
    HostStatus status{};
    bool is_up = false;                 ///< Alive or suspect, or its daemon restarts.
    std::vector<Endpoint> addresses{};  ///< Best first.
    Labels labels{};
    std::vector<ListedCheck> checks{};   ///< Of the whole host.
    std::optional<std::string> drain{};  ///< Why an operator has taken the whole host out.
    bool has_reserve = false;  ///< Its daemon is gone, and this host may still use its instances.

    [[nodiscard]] MemberId member() const;
    /// A dead host is listed as failing. One that has left is not listed.
    [[nodiscard]] bool is_listed() const {
        return is_up || has_reserve || status == MemberStatus::dead;
    }
};

/// Why an instance that is not available may serve requests all the same.
enum class Fallback : std::uint8_t {
    none,
    silent_daemon,   ///< Its program ran when its daemon fell silent.
    failing_checks,  ///< Its program runs, and only its checks exclude it.
};

/// One instance in a list.
struct ServiceRow {
    using Key = std::pair<MemberId, std::string>;  ///< The ids of its host and of its instance.
    /// The texts that are kept with a row.
    enum class Form : std::uint8_t { native, consul_health, consul_check, consul_catalog };

    /// Calls `make` only for the first reader of this form.
    template <typename Make>
    const std::string& text(Form form, const Make& make) const {
        std::string& kept = texts.at(static_cast<std::size_t>(form));
        if (kept.empty()) kept = make();
        return kept;
    }
    [[nodiscard]] std::int64_t age_ms(Instant now) const;
    /// Of one with a fallback: its own daemon last found its checks failing.
    [[nodiscard]] bool fails_checks() const {
        return stand_in && !is_available(stand_in->instance.status);
    }
    /// With its age.
    [[nodiscard]] ServiceInstance at(Instant now) const;

    [[nodiscard]] Key key() const { return {host_id, instance.id}; }

    MemberId host_id = kNobody;
    /// It passes, names no policy and is not external, and its host is another one and alive. Most
    /// rows of a large service are so. A pass over them needs only the first two fields then, which
    /// is several times quicker than to fetch each whole row from the memory.
    bool is_ordinary = false;
    ServiceInstance instance;                   ///< Without its age, which changes all the time.
    std::shared_ptr<const ServiceHost> host{};  ///< Null if the host is not known here.
    Instant since{};                            ///< When it got its status.
    std::uint64_t index = 0;                    ///< Of its last change.
    std::shared_ptr<const ConsulListing> consul{};  ///< Null for a native registration.
    Fallback fallback = Fallback::none;
    bool is_unconfirmed = false;  ///< See Evidence::Report.
    /// Its host is up, and has explained its status as failing or flapping. A change raises no
    /// index: see `failing_changes`.
    bool is_failing = false;
    /// With a fallback: the same as an available instance, because clients use no others.
    std::shared_ptr<const ServiceRow> stand_in{};
    mutable std::array<std::string, 4> texts{};
};
using ServiceRows = std::vector<std::shared_ptr<const ServiceRow>>;

/// All instances of one name.
class ServiceList {
public:
    /// An answer is used again for this long, and so its ages are at most this much too low.
    static constexpr Duration kAnswerLife = std::chrono::milliseconds(250);
    using Answer = std::shared_ptr<const std::string>;
    /// Rows that only the older of two lists has, and only the newer. A changed instance is in
    /// both.
    struct Difference {
        ServiceRows gone;
        ServiceRows come;
    };

    /// `rows`: by host name, host id and id.
    ServiceList(std::string name, std::uint64_t index, ServiceRows rows);

    [[nodiscard]] const std::string& name() const { return name_; }
    /// Rises with each change of this name. Never 0.
    [[nodiscard]] std::uint64_t index() const { return index_; }
    [[nodiscard]] const ServiceRows& rows() const { return rows_; }
    [[nodiscard]] bool has_fallbacks() const { return has_fallbacks_; }

    /// The answer to `question`, which must name all that it depends on. It is kept only while a
    /// connection sends it, so lists hold no memory for answers.
    [[nodiscard]] Answer answer(Instant now, const std::string& question,
                                const std::function<std::string()>& make) const;
    /// A list of the rows or stand-ins that `choose` returns, in their order. Callers with the same
    /// `key` share it while one of them holds it.
    [[nodiscard]] std::shared_ptr<const ServiceList> part(
        const std::vector<std::string>& key,
        const std::function<std::vector<const ServiceRow*>()>& choose) const;
    /// Valid until the next call.
    [[nodiscard]] const Difference& since(const std::shared_ptr<const ServiceList>& older) const;

private:
    struct Kept {
        std::weak_ptr<const std::string> answer;
        Instant made{};
    };

    std::string name_;
    std::uint64_t index_;
    ServiceRows rows_;
    bool has_fallbacks_;
    mutable std::map<std::string, Kept> answers_;
    mutable std::map<std::vector<std::string>, std::weak_ptr<const ServiceList>> parts_;
    mutable std::weak_ptr<const ServiceList> compared_;
    mutable Difference difference_;
};

/// A list, and the time at which it is read.
struct ServiceView {
    /// Copies, with their ages.
    [[nodiscard]] std::vector<ServiceInstance> instances() const;

    std::shared_ptr<const ServiceList> list;
    Instant now{};
};

}  // namespace grapevine::control
