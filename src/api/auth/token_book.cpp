#include "api/auth/token_book.hpp"

#include <algorithm>
#include <cassert>
#include <fmt/core.h>

#include "api/limits.hpp"
#include "api/text.hpp"
#include "base/limits.hpp"

namespace grapevine::api {
namespace {

constexpr std::string_view kPrefix = "gv_";
constexpr std::size_t kTokenSecretBytes = 32;
constexpr std::size_t kTokenIdBytes = 8;
/// 32 bytes in base64url without padding are 43 letters.
constexpr std::size_t kTokenLength = kPrefix.size() + 43;

/// Takes the same time whatever the first difference is.
bool equal_in_constant_time(std::string_view left, std::string_view right) {
    if (left.size() != right.size()) return false;
    unsigned difference = 0;
    for (std::size_t index = 0; index < left.size(); ++index) {
        difference |= static_cast<unsigned>(static_cast<unsigned char>(left[index])) ^
                      static_cast<unsigned>(static_cast<unsigned char>(right[index]));
    }
    return difference == 0;
}

Outcome<void> check_token_name(std::string_view name) {
    GV_TRY_VOID(check_size("name", name.size(), kTokenNameBytesMax));
    if (is_utf8(name) && !has_control_character(name)) return {};
    return refuse(Refusal::Code::invalid, "has a control character or is not valid UTF-8",
                  "use printable text", "name");
}

Outcome<void> check_overlays(const std::vector<std::string>& overlays) {
    if (overlays.empty()) {
        return refuse(Refusal::Code::invalid, "no overlay is named",
                      "name overlays, or [\"*\"] for all", "overlays");
    }
    const bool has_star = std::ranges::find(overlays, "*") != overlays.end();
    if (has_star && overlays.size() > 1) {
        return refuse(Refusal::Code::invalid, "has \"*\" beside other names", "give [\"*\"] alone",
                      "overlays");
    }
    for (const std::string& overlay : overlays) {
        const bool is_name = !overlay.empty() && overlay.size() <= kOverlayNameBytesMax &&
                             is_utf8(overlay) && !has_control_character(overlay);
        if (is_name) continue;
        return refuse(Refusal::Code::invalid, "has an entry that is not a valid overlay name",
                      fmt::format("a name has 1 to {} bytes of text", kOverlayNameBytesMax),
                      "overlays");
    }
    return {};
}

Outcome<void> check_limits_have_effect(const WriteLimits& named, const std::vector<Scope>& scopes) {
    if (!named.is_limited()) return {};
    const std::string_view field = named.services ? "services" : named.keys ? "keys" : "topics";
    if (std::ranges::count(scopes, Scope::admin) > 0) {
        return refuse(Refusal::Code::invalid,
                      "an administrator can change every service, key and topic",
                      "give the scope publish in the place of admin", field);
    }
    if (std::ranges::count(scopes, Scope::publish) > 0) return {};
    return refuse(
        Refusal::Code::invalid,
        "limits only writing, and a token with the scope read can read all of its overlays",
        "leave the limit out, or add the scope publish; to hide data from a reader, keep "
        "it in another overlay",
        field);
}

}  // namespace

std::string_view to_string(Scope scope) {
    switch (scope) {
        case Scope::read:
            return "read";
        case Scope::publish:
            return "publish";
        case Scope::admin:
            return "admin";
    }
    return "unknown";
}

bool TokenEntry::has_scope(Scope scope) const {
    return std::ranges::find(scopes, scope) != scopes.end() ||
           std::ranges::find(scopes, Scope::admin) != scopes.end();
}

bool TokenEntry::reaches(std::string_view overlay) const {
    return reaches_all() || std::ranges::find(overlays, overlay) != overlays.end();
}

bool TokenEntry::reaches_all() const {
    return overlays.size() == 1 && overlays.front() == "*";
}

TokenBook::TokenBook(Environment environment, std::vector<TokenEntry> entries)
    : environment_(std::move(environment)), entries_(std::move(entries)) {
    assert(environment_.random && environment_.hash && environment_.wall_now);
    assert(environment_.save && environment_.erase);
    std::ranges::sort(entries_, {}, [](const TokenEntry& entry) {
        return std::pair(entry.created_at, entry.id);
    });
}

Outcome<TokenBook::Created> TokenBook::create(std::string name, std::vector<Scope> scopes,
                                              std::vector<std::string> overlays,
                                              const WriteLimits& named) {
    if (scopes.empty()) {
        return refuse(Refusal::Code::invalid, "no scope is given",
                      "give some of read, publish, admin", "scopes");
    }
    std::ranges::sort(scopes);
    scopes.erase(std::ranges::unique(scopes).begin(), scopes.end());
    GV_TRY_VOID(check_token_name(name));
    GV_TRY_VOID(check_overlays(overlays));
    GV_TRY_VOID(check_limits_have_effect(named, scopes));
    WriteLimits limits = GV_TRY(named.completed());
    if (entries_.size() >= kTokensMax) {
        return refuse(Refusal::Code::over_limit,
                      fmt::format("there are {} tokens", entries_.size()),
                      "delete one that is not used any more");
    }
    Created created;
    created.token = std::string(kPrefix) + to_base64url(environment_.random(kTokenSecretBytes));
    assert(created.token.size() == kTokenLength);
    created.entry.id = to_hex(environment_.random(kTokenIdBytes));
    created.entry.hash = environment_.hash(created.token);
    created.entry.name = std::move(name);
    created.entry.scopes = std::move(scopes);
    created.entry.overlays = std::move(overlays);
    created.entry.limits = std::move(limits);
    // Entries are in order of creation even if the clock of the host was set back.
    created.entry.created_at = environment_.wall_now();
    if (!entries_.empty()) {
        created.entry.created_at = std::max(created.entry.created_at, entries_.back().created_at);
    }
    GV_TRY_VOID(environment_.save(created.entry));
    entries_.push_back(created.entry);
    return created;
}

Outcome<void> TokenBook::erase(const std::string& id) {
    const auto entry = std::ranges::find(entries_, id, &TokenEntry::id);
    if (entry == entries_.end()) {
        return refuse(Refusal::Code::not_found, fmt::format("there is no token with the id {}", id),
                      "'grapevine token list' and GET /v1/tokens show the ids", "id");
    }
    const auto is_root = [](const TokenEntry& token) {
        return token.has_scope(Scope::admin) && token.reaches_all();
    };
    if (is_root(*entry) && std::ranges::count_if(entries_, is_root) == 1) {
        return refuse(Refusal::Code::conflict,
                      "this is the last token that is admin on all overlays",
                      "create another such token first: without one no token can be created", "id");
    }
    GV_TRY_VOID(environment_.erase(id));
    entries_.erase(entry);
    return {};
}

bool TokenBook::set_client_token(std::string_view secret) {
    const bool replaces = client_token_ && client_token_->hash != environment_.hash(secret);
    client_token_.reset();
    if (secret.empty()) return replaces;
    client_token_ = TokenEntry{.id = std::string(kClientTokenId),
                               .hash = environment_.hash(secret),
                               .name = "http.client_token",
                               .scopes = {Scope::read, Scope::publish},
                               .overlays = {"*"},
                               .created_at = environment_.wall_now()};
    return replaces;
}

const TokenEntry* TokenBook::recognise(std::string_view token) const {
    if (client_token_ && equal_in_constant_time(client_token_->hash, environment_.hash(token)))
        return &*client_token_;
    if (token.size() != kTokenLength || !token.starts_with(kPrefix)) return nullptr;
    const std::string hash = environment_.hash(token);
    const TokenEntry* found = nullptr;
    for (const TokenEntry& entry : entries_) {
        if (equal_in_constant_time(entry.hash, hash)) found = &entry;
    }
    return found;
}

}  // namespace grapevine::api
