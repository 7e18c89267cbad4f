#include "api/auth/logins.hpp"

#include <algorithm>
#include <cassert>
#include <fmt/core.h>
#include <tuple>

#include "api/text.hpp"
#include "base/page_limits.hpp"

namespace grapevine::api {
namespace {

constexpr std::size_t kLoginSecretBytes = 32;
constexpr std::size_t kLoginIdBytes = 8;

}  // namespace

Logins::Logins(const TokenBook& tokens, std::string local_rules)
    : tokens_(tokens), environment_(tokens.environment()), local_rules_(std::move(local_rules)) {
    assert(!local_rules_.empty());
    for (const StoredLogin& stored : environment_.logins) {
        const WallTime wall_now = environment_.wall_now();
        // A clock that is before the login cannot tell how old it is.
        if (wall_now < stored.entry.created_at || wall_now >= stored.expires_at) continue;
        const bool has_giver = stored.local_rules == local_rules_ || has_token(stored.giver) ||
                               std::ranges::count(logins_, stored.giver, &Kept::id) > 0;
        if (!has_giver) continue;
        // The zero of `Instant` is the start of the daemon.
        const std::chrono::milliseconds left(stored.expires_at.unix_ms - wall_now.unix_ms);
        logins_.push_back({stored, Instant{} + left});
    }
}

bool Logins::has_token(const std::string& id) const {
    return std::ranges::count(tokens_.entries(), id, &TokenEntry::id) > 0;
}

Outcome<void> Logins::save() const {
    return environment_.save_logins(std::vector<StoredLogin>(logins_.begin(), logins_.end()));
}

std::string Logins::offer(Instant now, Rights rights) {
    expire(now);
    if (codes_.size() >= kLoginCodesMax) codes_.erase(codes_.begin());
    std::string code = to_base64url(environment_.random(kLoginSecretBytes));
    codes_.push_back({environment_.hash(code), std::move(rights), now + kLoginCodeLife});
    return code;
}

Outcome<Logins::Login> Logins::redeem(Instant now, std::string_view code) {
    expire(now);
    const auto offered = std::ranges::find(codes_, environment_.hash(code), &Code::hash);
    if (offered == codes_.end()) {
        return refuse(Refusal::Code::not_found, "the code is unknown, too old, or was used before",
                      "run 'grapevine ui' again for a new link", "code");
    }
    if (logins_.size() >= kLoginsMax) {
        return refuse(Refusal::Code::over_limit,
                      fmt::format("{} pages are logged in", logins_.size()),
                      "log out in one of them, or paste a token into the page");
    }
    Login login;
    login.token = "gv_" + to_base64url(environment_.random(kLoginSecretBytes));
    login.entry.id = to_hex(environment_.random(kLoginIdBytes));
    login.entry.hash = environment_.hash(login.token);
    login.entry.name = "page";
    login.entry.scopes = std::move(offered->rights.scopes);
    login.entry.overlays = std::move(offered->rights.overlays);
    login.entry.limits = std::move(offered->rights.limits);
    login.entry.created_at = environment_.wall_now();
    Instant until = now + kLoginLife;
    const auto maker = std::ranges::find(logins_, offered->rights.giver, &Kept::id);
    if (maker != logins_.end()) until = std::min(until, maker->until);
    // A login of the client token ends with the daemon, because a restart can change that secret.
    const bool is_local = maker == logins_.end() && !has_token(offered->rights.giver) &&
                          offered->rights.giver != TokenBook::kClientTokenId;
    const WallTime expires_at{login.entry.created_at.unix_ms +
                              (until - now) / std::chrono::milliseconds(1)};
    logins_.push_back(
        {{login.entry, std::move(offered->rights.giver), is_local ? local_rules_ : "", expires_at},
         until});
    codes_.erase(offered);
    // The login works without the disk, and the store logs its failure.
    std::ignore = save();
    return login;
}

const TokenEntry* Logins::recognise(Instant now, std::string_view token) const {
    const std::string hash = environment_.hash(token);
    const auto found = std::ranges::find(
        logins_, hash, [](const Kept& kept) -> const std::string& { return kept.entry.hash; });
    return found == logins_.end() || found->until <= now ? nullptr : &found->entry;
}

std::string Logins::first_giver_of(const std::string& id) const {
    std::string giver = id;
    for (auto login = logins_.rbegin(); login != logins_.rend(); ++login) {
        if (login->id() == giver) giver = login->giver;
    }
    return giver == id ? std::string() : giver;
}

Logins::Logout Logins::end(std::string_view id) {
    Logout logout{drop([id](const Kept& kept) { return kept.id() == id; }), {}};
    if (!logout.ended.empty()) logout.stored = save();
    return logout;
}

std::vector<std::string> Logins::expire(Instant now) {
    std::erase_if(codes_, [now](const Code& code) { return code.until <= now; });
    return drop([now](const Kept& kept) { return kept.until <= now; });
}

std::vector<std::string> Logins::end_of_giver(std::string_view giver) {
    std::erase_if(codes_, [giver](const Code& code) { return code.rights.giver == giver; });
    return drop([giver](const Kept& kept) { return kept.giver == giver; });
}

std::vector<std::string> Logins::drop(const std::function<bool(const Kept&)>& is_over) {
    std::vector<std::string> ended;
    const auto has_ended = [&ended](const std::string& id) {
        return std::ranges::find(ended, id) != ended.end();
    };
    for (const Kept& kept : logins_) {
        if (is_over(kept) || has_ended(kept.giver)) ended.push_back(kept.id());
    }
    std::erase_if(logins_, [&](const Kept& kept) { return has_ended(kept.id()); });
    std::erase_if(codes_, [&](const Code& code) { return has_ended(code.rights.giver); });
    return ended;
}

}  // namespace grapevine::api
