// /v1/kv: the values of the shared map. Counters, sets and the daemon's own keys are left out.

#include <algorithm>
#include <fmt/core.h>

#include "api/consul/call.hpp"
#include "api/consul/limits.hpp"
#include "api/json/answer_fields.hpp"
#include "api/text.hpp"
#include "base/text.hpp"
#include "control/consul/flags.hpp"

namespace grapevine::api::consul {
namespace {

using control::OverlayMap;
using control::StateEntryView;
using control::StatePage;

constexpr std::string_view kOwnKeys = ".grapevine/";
/// Keys that one request to the overlay reads or deletes.
constexpr std::size_t kKeysReadAtOnce = 500;
constexpr std::size_t kKeysErasedAtOnce = 32;

struct KeyPair {
    StateEntryView entry;
    std::uint64_t flags = 0;
};
struct KeyPairs {
    std::vector<KeyPair> pairs;
    std::string next;  ///< As in StatePage.
};

/// On the thread of the overlay.
KeyPairs with_flags(OverlayMap& map, StatePage page) {
    KeyPairs found{.pairs = {}, .next = std::move(page.next)};
    for (StateEntryView& entry : page.entries) {
        const auto held = map.state(control::flags_key_of(entry.key), {});
        const std::uint64_t flags = held ? control::flags_in(held->value, entry.version) : 0;
        found.pairs.push_back({std::move(entry), flags});
    }
    return found;
}

/// A request while the overlay is asked, perhaps several times.
struct Errand : std::enable_shared_from_this<Errand> {
    using Then = void (Errand::*)();

    explicit Errand(const Call& call)
        : control(call.control),
          overlay(call.overlay),
          query(call.query),
          keys(call.keys),
          is_admin(call.by.is_admin),
          index(query.is_prefix() ? keys->of_prefix(query.argument) : keys->of_key(query.argument)),
          index_if_empty(query.is_prefix() ? keys->of_empty_prefix() : index),
          reply(call.reply) {}

    /// Empty unless the request lists folders.
    [[nodiscard]] std::string separator() const {
        if (!query.is_read() || !query.has("keys")) return {};
        // Consul has always taken the wrong spelling too.
        return query.value(query.has("separator") ? "separator" : "seperator");
    }

    /// Collects the values that the request names.
    void collect(Then then, std::string after = {}) {
        // A key is the first of those that begin with it.
        control::ListState list{query.argument, std::move(after),
                                query.is_prefix() ? kKeysReadAtOnce : 1, separator()};
        control.on(
            overlay,
            [list](OverlayMap& map, control::Reply<KeyPairs> listed) {
                map.list_state(list, [&map, listed = std::move(listed)](Outcome<StatePage> page) {
                    if (!page) return listed(std::unexpected(page.error()));
                    listed(with_flags(map, *std::move(page)));
                });
            },
            [self = shared_from_this(), then](Outcome<KeyPairs> page) {
                if (!page) return self->reply.refuse({503, describe(page.error())});
                if (const auto added = self->add(page->pairs); !added)
                    return self->reply.refuse(added.error());
                if (self->query.is_prefix() && !page->next.empty())
                    return self->collect(then, page->next);
                (*self.*then)();
            });
    }

    Attempt<void> add(std::vector<KeyPair>& page) {
        const bool is_prefix = query.is_prefix();
        const bool needs_values = query.is_read() && !query.has("keys");
        for (KeyPair& pair : page) {
            StateEntryView& entry = pair.entry;
            if (!is_prefix && entry.key != query.argument) continue;
            if (!is_prefix && entry.type != control::StateType::value) {
                return unsupported(fmt::format("a {} in Consul's API", to_string(entry.type)),
                                   "that knows only values; use 'grapevine state'");
            }
            if (entry.type != control::StateType::value || entry.key.starts_with(kOwnKeys))
                continue;
            if (!query.is_read() && !is_admin)
                GV_TRY_VOID(control::check_open_to_applications(entry.key));
            if (!needs_values) std::string().swap(entry.value);
            bytes += entry.value.size();
            values.push_back(std::move(pair));
        }
        if (values.size() <= kConsulKeysMax && bytes <= kConsulValuesBytesMax) return {};
        return fail(413,
                    fmt::format("this prefix has more than {} keys or {} bytes; use a longer one",
                                kConsulKeysMax, kConsulValuesBytesMax));
    }

    void show() {
        reply.index = values.empty() ? index_if_empty : index;
        const bool is_root_listing = query.has("keys") && query.argument.empty();
        if (values.empty() && !is_root_listing) return reply.text({}, 404);
        if (query.has("keys")) return reply.document(names());
        if (query.has("raw") && !query.is_prefix()) return reply.text(values.front().entry.value);
        std::string list = "[";
        for (const auto& [entry, flags] : values) {
            AnswerFields pair(list += list.size() == 1 ? "{" : ",{");
            pair.add("Key", entry.key);
            if (entry.value.empty()) pair.add_constant("Value", nullptr);
            pair.add_optional("Value", to_base64(as_bytes(entry.value)));
            pair.add("Flags", flags);
            pair.add("LockIndex", 0);
            pair.add("CreateIndex", 1);
            // Not that of a change after the reading: a client that blocks on it would miss that.
            pair.add("ModifyIndex", std::min(index, keys->of_key(entry.key)));
            list += '}';
        }
        reply.shared(std::make_shared<const std::string>(std::move(list += ']')));
    }

    /// Each up to the first separator behind the prefix, and once.
    [[nodiscard]] json::array names() const {
        const std::string separator = this->separator();
        json::array list;
        for (const KeyPair& pair : values) {
            std::string_view name = pair.entry.key;
            const std::size_t end = name.find(separator, query.argument.size());
            if (!separator.empty() && end != std::string_view::npos)
                name = name.substr(0, end + separator.size());
            if (list.empty() || list.back().get_string() != name) list.emplace_back(name);
        }
        return list;
    }

    void erase() {
        if (values.empty()) return reply.document(true);
        std::vector<std::string> batch;
        for (; !values.empty() && batch.size() < kKeysErasedAtOnce; values.pop_back()) {
            batch.push_back(std::move(values.back().entry.key));
        }
        control.on(
            overlay,
            [batch](OverlayMap& map) -> Outcome<void> {
                for (const std::string& key : batch) {
                    const auto erased = map.erase_state(key, std::nullopt);
                    // Somebody else may have deleted it meanwhile.
                    if (!erased && erased.error().code != Refusal::Code::not_found) return erased;
                }
                return {};
            },
            [self = shared_from_this()](const Outcome<void>& erased) {
                if (!erased) return self->reply.refuse(erased.error());
                self->erase();
            });
    }

    control::Control& control;
    std::string overlay;
    Query query;
    std::shared_ptr<const KeyIndexes> keys;
    bool is_admin;
    std::uint64_t index;
    std::uint64_t index_if_empty;
    Reply reply;
    std::vector<KeyPair> values;
    std::size_t bytes = 0;
};

Attempt<void> check_key(const Query& query) {
    if (!query.is_read() && query.has("keys"))
        return refuse(Refusal::Code::invalid, "is for GET only", "leave it out", "keys");
    if (!query.argument.starts_with(kOwnKeys)) return {};
    return refuse(Refusal::Code::invalid,
                  fmt::format("keys that begin with \"{}\" are the daemon's own", kOwnKeys),
                  "choose another key", "key");
}

Attempt<void> read_or_erase_keys(const Call& call) {
    GV_TRY_VOID(check_key(call.query));
    // A recursive deletion needs the right to its whole prefix, whichever keys exist now.
    if (!call.query.is_read()) GV_TRY_VOID(call.limits.permit_key(call.query.argument));
    std::make_shared<Errand>(call)->collect(call.query.is_read() ? &Errand::show : &Errand::erase);
    return {};
}

Attempt<void> write_key(const Call& call) {
    GV_TRY_VOID(check_key(call.query));
    GV_TRY_VOID(call.limits.permit_key(call.query.argument));
    if (!call.by.is_admin) GV_TRY_VOID(control::check_open_to_applications(call.query.argument));
    const std::string text = call.query.value("flags");
    const auto flags = parse_number<std::uint64_t>(text.empty() ? "0" : text);
    if (!flags) {
        return refuse(Refusal::Code::invalid, "is not a whole number",
                      "give one from 0 to 18446744073709551615", "flags");
    }
    call.control.on(
        call.overlay,
        [wanted =
             control::PutState{.key = call.query.argument, .value = call.body, .flags = *flags}](
            OverlayMap& map) -> Outcome<void> {
            GV_TRY_VOID(map.put_state(wanted));
            return {};
        },
        [reply = call.reply](const Outcome<void>& written) {
            if (!written) return reply.refuse(written.error());
            reply.document(true);
        });
    return {};
}

constexpr Route kKeyRoutes[] = {
    {"GET", "kv/", read_or_erase_keys, Follows::keys},
    {"PUT", "kv/", write_key, Follows::keys},
    {"DELETE", "kv/", read_or_erase_keys, Follows::keys},
};

}  // namespace

std::span<const Route> kv_routes() {
    return kKeyRoutes;
}

}  // namespace grapevine::api::consul
