#include "daemon/token_store.hpp"

#include <algorithm>
#include <array>
#include <filesystem>
#include <fmt/core.h>
#include <utility>

#include "base/reader.hpp"
#include "base/text.hpp"
#include "crypto/hash.hpp"
#include "runtime/clock.hpp"
#include "runtime/files/files.hpp"
#include "runtime/files/user_files.hpp"
#include "runtime/log.hpp"
#include "runtime/os_random.hpp"

namespace grapevine::daemon {
namespace {

const std::string kBucket = "tokens";
/// All logins are one value, because their order matters.
const std::string kLoginBucket = "logins";
const std::string kLoginKey = "all";
constexpr std::string_view kRootName = "root";
constexpr std::size_t kTextMax = 4096;
constexpr std::size_t kScopesMax = 3;
/// In the place of the number of scopes: prefixes of keys and topics follow, and then that number.
/// Services are at the end of such a row. Each of these lists is empty if it is no limit.
constexpr std::uint64_t kListsMark = 127;
/// In the same place: each list of `kStoredLimits` follows, after a byte that says if it exists.
constexpr std::uint64_t kLimitsMark = 126;
static_assert(kLimitsMark > kScopesMax);
constexpr std::array kStoredLimits = {&api::WriteLimits::services, &api::WriteLimits::keys,
                                      &api::WriteLimits::topics, &api::WriteLimits::record_keys};

void write_token_list(Writer& writer, const std::vector<std::string>& texts) {
    writer.varint(texts.size());
    for (const std::string& text : texts) writer.sized_text(text);
}

Result<std::vector<std::string>> read_token_list(Reader& reader, std::string_view field) {
    std::vector<std::string> texts;
    const auto count = GV_TRY(reader.varint(field));
    for (std::uint64_t index = 0; index < count; ++index) {
        texts.push_back(GV_TRY(reader.sized_text(kTextMax, field)));
    }
    return texts;
}

control::Allowed unless_empty(std::vector<std::string> list) {
    return list.empty() ? std::nullopt : control::Allowed(std::move(list));
}

Bytes encode(const api::TokenEntry& entry) {
    Bytes bytes;
    Writer writer(bytes);
    writer.sized_text(entry.hash);
    writer.sized_text(entry.name);
    writer.integer(static_cast<std::uint64_t>(entry.created_at.unix_ms));
    writer.varint(kLimitsMark);
    for (const auto member : kStoredLimits) {
        const control::Allowed& list = entry.limits.*member;
        writer.integer(static_cast<std::uint8_t>(list.has_value()));
        if (list) write_token_list(writer, *list);
    }
    writer.varint(entry.scopes.size());
    for (const api::Scope scope : entry.scopes) writer.integer(static_cast<std::uint8_t>(scope));
    write_token_list(writer, entry.overlays);
    return bytes;
}

Result<api::TokenEntry> decode(const std::string& id, ByteView bytes) {
    Reader reader(bytes);
    api::TokenEntry entry;
    entry.id = id;
    entry.hash = GV_TRY(reader.sized_text(kTextMax, "token.hash"));
    entry.name = GV_TRY(reader.sized_text(kTextMax, "token.name"));
    entry.created_at.unix_ms =
        static_cast<std::int64_t>(GV_TRY(reader.integer<std::uint64_t>("token.created")));
    auto scopes = GV_TRY(reader.varint("token.scopes"));
    if (scopes == kLimitsMark) {
        for (const auto member : kStoredLimits) {
            if (GV_TRY(reader.integer<std::uint8_t>("token.limited")) != 0)
                entry.limits.*member = GV_TRY(read_token_list(reader, "token.limit"));
        }
        scopes = GV_TRY(reader.varint("token.scopes"));
    } else if (scopes == kListsMark) {
        entry.limits.keys = unless_empty(GV_TRY(read_token_list(reader, "token.keys")));
        entry.limits.topics = unless_empty(GV_TRY(read_token_list(reader, "token.topics")));
        scopes = GV_TRY(reader.varint("token.scopes"));
    }
    if (scopes > kScopesMax) {
        return reader.refuse<api::TokenEntry>(Error::Code::over_limit, "token.scopes");
    }
    for (std::uint64_t index = 0; index < scopes; ++index) {
        const auto scope = GV_TRY(reader.integer<std::uint8_t>("token.scope"));
        if (scope >= kScopesMax) {
            return reader.refuse<api::TokenEntry>(Error::Code::malformed, "token.scope");
        }
        entry.scopes.push_back(static_cast<api::Scope>(scope));
    }
    entry.overlays = GV_TRY(read_token_list(reader, "token.overlays"));
    std::vector<std::string> services;
    while (!reader.at_end())
        services.push_back(GV_TRY(reader.sized_text(kTextMax, "token.service")));
    if (!services.empty()) entry.limits.services = std::move(services);
    return entry;
}

Bytes encode_logins(const std::vector<api::StoredLogin>& logins) {
    Bytes bytes;
    Writer writer(bytes);
    for (const api::StoredLogin& login : logins) {
        writer.sized_text(login.entry.id);
        writer.sized_bytes(encode(login.entry));
        writer.sized_text(login.giver);
        writer.sized_text(login.local_rules);
        writer.integer(static_cast<std::uint64_t>(login.expires_at.unix_ms));
    }
    return bytes;
}

Result<std::vector<api::StoredLogin>> decode_logins(ByteView bytes) {
    Reader reader(bytes);
    std::vector<api::StoredLogin> logins;
    while (!reader.at_end()) {
        api::StoredLogin& login = logins.emplace_back();
        const std::string id = GV_TRY(reader.sized_text(kTextMax, "login.id"));
        const ByteView entry = GV_TRY(reader.sized_bytes(bytes.size(), "login.token"));
        login.entry = GV_TRY(decode(id, entry));
        login.giver = GV_TRY(reader.sized_text(kTextMax, "login.giver"));
        login.local_rules = GV_TRY(reader.sized_text(kTextMax, "login.local_rules"));
        login.expires_at.unix_ms =
            static_cast<std::int64_t>(GV_TRY(reader.integer<std::uint64_t>("login.expires")));
    }
    return logins;
}

Outcome<std::vector<api::StoredLogin>> read_logins(StoreGate& store) {
    for (const storage::Entry& stored : GV_TRY(store.list(kLoginBucket))) {
        if (stored.key != kLoginKey) continue;
        auto logins = decode_logins(stored.value);
        if (logins) return *std::move(logins);
        runtime::log::error("store", "the logins are damaged, so pages must log in again: {}",
                            describe(logins.error()));
    }
    return std::vector<api::StoredLogin>();
}

api::TokenBook::Environment environment_of(StoreGate& store) {
    api::TokenBook::Environment environment;
    environment.random = [](std::size_t count) {
        Bytes bytes(count);
        runtime::os_random(bytes);
        return bytes;
    };
    environment.hash = [](std::string_view text) { return to_hex(crypto::sha256(as_bytes(text))); };
    environment.wall_now = [] { return runtime::wall_now(); };
    environment.save = [&store](const api::TokenEntry& entry) {
        return store.apply({{{kBucket, entry.id, encode(entry)}}, storage::Durability::flush});
    };
    environment.erase = [&store](const std::string& id) {
        return store.apply({{{kBucket, id, std::nullopt}}, storage::Durability::flush});
    };
    environment.save_logins = [&store](const std::vector<api::StoredLogin>& logins) {
        auto saved = store.apply(
            {{{kLoginBucket, kLoginKey, encode_logins(logins)}}, storage::Durability::flush});
        if (!saved) {
            runtime::log::warn("store", "a login or logout of a page may not survive a restart: {}",
                               saved.error().message);
        }
        return saved;
    };
    return environment;
}

void report_token_file(const api::TokenBook& book, const std::string& file) {
    using std::filesystem::perms;
    std::error_code failure;
    const auto token = read_token_file(file);
    if (!token) {
        runtime::log::warn("http", "{}", describe(token.error()));
    } else if (book.recognise(*token) == nullptr) {
        runtime::log::warn(
            "http",
            "{} holds no token of this daemon; to get a new one, remove the file and restart",
            file);
    } else if ((std::filesystem::status(file, failure).permissions() & perms::others_read) !=
               perms::none) {
        runtime::log::warn("http", "the token is open to other users; close it with: chmod o-rw {}",
                           file);
    }
}

/// 128 bits as hexadecimal digits.
constexpr std::size_t kSecretLengthMin = 32;

/// A token that the user has chosen. Files and Kubernetes' Secrets often end with a line feed.
std::optional<std::string> secret_in(std::string_view content) {
    const std::string_view text = trim(content, kBlanksAndLineEnds);
    const auto is_visible = [](char letter) { return letter > ' ' && letter <= '~'; };
    if (text.size() < kSecretLengthMin || text.size() > kTextMax ||
        !std::ranges::all_of(text, is_visible))
        return std::nullopt;
    return std::string(text);
}

/// Empty if no file is named. `key` is the setting that names it.
Outcome<std::string> read_secret(const std::string& file, const char* key) {
    if (file.empty()) return std::string();
    auto content = runtime::read_text_file(file, kTextMax);
    if (!content) {
        content.error().field = key;
        return content;
    }
    if (const auto secret = secret_in(*content)) return *secret;
    return refuse(Refusal::Code::invalid,
                  fmt::format("{} must hold one word of at least {} ASCII characters", file,
                              kSecretLengthMin),
                  "write the output of 'grapevine keys generate' into it", key);
}

}  // namespace

Outcome<std::string> read_token_file(const std::string& file) {
    constexpr std::size_t kSecretBytes = 32;
    const auto foreign = refuse(
        Refusal::Code::conflict, fmt::format("{} exists and holds no token", file),
        "the daemon writes this file itself: name another one, or move it away", "http.token_file");
    // What is not a regular file has the largest size here.
    if (std::error_code failure; std::filesystem::file_size(file, failure) > kTextMax)
        return foreign;
    const Bytes content = GV_TRY(runtime::read_file(file, kTextMax));
    std::string text(trim(without_byte_order_mark(as_text(content)), kBlanksAndLineEnds));
    if (text.empty()) return text;
    if (!text.starts_with("gv_")) return foreign;
    const auto secret = from_base64url(text.substr(3));
    if (!secret || secret->size() != kSecretBytes) return foreign;
    return text;
}

Outcome<std::string> read_metrics_token(const std::string& file) {
    return read_secret(file, "http.metrics_token_file");
}

Outcome<std::string> read_client_token(const HttpConfig& http) {
    constexpr const char* kKey = "http.client_token";
    if (http.client_token.empty())
        return read_secret(http.client_token_file, "http.client_token_file");
    if (!http.client_token_file.empty()) {
        return refuse(Refusal::Code::invalid, "is set together with http.client_token_file",
                      "remove one of the two", kKey);
    }
    if (const auto secret = secret_in(http.client_token)) return *secret;
    return refuse(
        Refusal::Code::invalid,
        fmt::format("must be one word of {} to {} ASCII characters", kSecretLengthMin, kTextMax),
        "use the output of 'openssl rand -hex 32'", kKey);
}

Outcome<std::unique_ptr<api::TokenBook>> open_token_book(StoreGate& store,
                                                         const std::string& token_file) {
    std::vector<api::TokenEntry> entries;
    for (const storage::Entry& stored : GV_TRY(store.list(kBucket))) {
        auto entry = decode(stored.key, stored.value);
        if (entry) {
            entries.push_back(std::move(*entry));
        } else {
            runtime::log::error("store", "token {} is damaged and no longer works: {}", stored.key,
                                describe(entry.error()));
        }
    }
    std::vector<std::string> old_roots;
    for (const api::TokenEntry& entry : entries) {
        if (entry.name == kRootName) old_roots.push_back(entry.id);
    }
    api::TokenBook::Environment environment = environment_of(store);
    environment.logins = GV_TRY(read_logins(store));
    auto book = std::make_unique<api::TokenBook>(std::move(environment), std::move(entries));
    std::error_code failure;
    if (std::filesystem::exists(token_file, failure)) {
        if (!old_roots.empty()) {
            report_token_file(*book, token_file);
            return book;
        }
        if (!GV_TRY(read_token_file(token_file)).empty()) {
            runtime::log::warn("http", "the token in {} is replaced by a new one", token_file);
        }
    }

    const auto created = GV_TRY(book->create(std::string(kRootName), {api::Scope::admin}, {"*"}));
    GV_TRY_VOID(runtime::write_file_atomic(token_file, as_bytes(created.token + "\n")));
    for (const std::string& id : old_roots) GV_TRY_VOID(book->erase(id));
    return book;
}

}  // namespace grapevine::daemon
