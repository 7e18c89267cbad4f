#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>

#include "api/json/schema.hpp"
#include "api/sessions/key_reading.hpp"
#include "api/sessions/session.hpp"

namespace grapevine::api {

/// Keeps a client's copy of the keys below a prefix current: first all of them, then the
/// differences. The log only says which keys to read from the map. Its own entries can be older
/// than a list, and have only the start of a large set. If the log has lost items, all is read.
///
/// While this host may lack keys, or the prefix has too many, the client gets the reason instead,
/// and keeps the copy that it has.
///
/// Bounds: those of one KeyReading, and the names of `kFollowedKeysMax` keys.
class SessionKeys final : public SessionPart, public std::enable_shared_from_this<SessionKeys> {
public:
    SessionKeys(control::Control& control, std::shared_ptr<control::Services> services,
                Session& session, std::string part, std::string prefix);

    void read(std::string& items, std::size_t bytes_max) override;
    void advance() override { may_count_again_ = true; }
    [[nodiscard]] std::optional<std::string> followed_prefix() const override { return prefix(); }

private:
    /// What the client has.
    enum class Copy : std::uint8_t { outdated, current, over_limit };

    [[nodiscard]] const std::string& prefix() const {
        return follower_->filter.state_prefixes.front();
    }
    [[nodiscard]] Outcome<void> check_complete() const;
    /// Reads the log to its end. Nothing if the changes are unknown, or too many to name.
    [[nodiscard]] std::optional<std::set<std::string>> changed_keys();
    void begin_reading();
    void ask(KeyReading::Question question);
    [[nodiscard]] std::string item_of(const KeyReading& reading);
    /// Empty if the client knows this reason.
    [[nodiscard]] std::string stale_item(const Refusal& reason);

    control::Control& control_;
    std::shared_ptr<control::Services> services_;
    std::shared_ptr<control::Log> log_;
    std::string overlay_;
    std::string part_;
    std::shared_ptr<control::Log::Follower> follower_;
    std::function<void()> wake_;
    std::shared_ptr<void> change_handle_;
    std::shared_ptr<void> too_large_handle_;  ///< For the condition `prefix_too_large`.
    Copy copy_ = Copy::outdated;
    /// Too many keys are counted once in each `kHeartbeatPeriod`, however often they change.
    bool may_count_again_ = true;
    std::optional<KeyReading> reading_;
    bool is_asking_ = false;
    std::optional<Refusal> failure_;            ///< Of the last question.
    std::string sent_reason_;                   ///< Why the copy is stale.
    std::map<std::string, std::size_t> sizes_;  ///< Of the client's entries, by key.
    std::size_t bytes_ = 0;                     ///< Their sum.
};

boost::json::object keys_item_schema(Schemas& schemas);
boost::json::object stale_item_schema(Schemas& schemas);

}  // namespace grapevine::api
