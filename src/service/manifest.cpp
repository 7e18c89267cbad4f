#include "service/manifest.hpp"

#include <algorithm>
#include <map>
#include <string>
#include <utility>

#include "base/reader.hpp"
#include "crypto/signed_bytes.hpp"

namespace grapevine::service {
namespace {

using ContentsById = std::map<std::string_view, ByteView>;

/// The last change of each entry of one host.
struct HostChanges {
    EntryChange description;
    std::map<std::string, const control::StateEntryView*> instances;
};

bool is_proven(std::string_view overlay, const HostTable& held, MemberId host,
               const HostChanges& changes) {
    if (changes.description.entry == nullptr || changes.instances.size() < 2) return false;
    ContentsById contents;
    if (const auto found = held.records().find(host); found != held.records().end()) {
        for (const auto& [id, instance] : found->second.instances)
            contents.emplace(id, instance.held.content);
    }
    std::size_t news = 0;
    for (const auto& [id, entry] : changes.instances) {
        if (entry == nullptr) {
            contents.erase(id);
            continue;
        }
        const ByteView content = crypto::unverified_content(as_bytes(entry->value));
        if (!std::ranges::equal(std::exchange(contents[id], content), content)) ++news;
    }
    // An audit brings nothing new, and must check no signature.
    if (news < 2) return false;
    const ByteView description = as_bytes(changes.description.entry->value);
    return manifest_in(crypto::unverified_content(description)) ==
               digest_of_instances({contents.begin(), contents.end()}) &&
           crypto::open_signed(host, signed_place(overlay, changes.description.key), description);
}

}  // namespace

crypto::Digest digest_of_instances(const InstanceContents& instances) {
    Bytes text;
    Writer writer(text);
    for (const auto& [id, content] : instances) {
        writer.sized_text(id);
        writer.sized_text(as_text(content));
    }
    return crypto::sha256(text);
}

std::optional<crypto::Digest> manifest_of(const Entries& instances) {
    if (instances.size() < kManifestInstancesMin) return std::nullopt;
    InstanceContents contents;
    for (const auto& [name, content] : instances) contents.emplace_back(name.id, content);
    return digest_of_instances(contents);
}

ProvenEntries proven_by_manifests(std::string_view overlay, const HostTable& held,
                                  std::span<const EntryChange> changes) {
    std::map<MemberId, HostChanges> by_host;
    for (const EntryChange& change : changes) {
        auto name = parse_key(change.key);
        if (!name || name->host == held.self()) continue;
        if (name->kind == EntryKind::host) by_host[name->host].description = change;
        if (name->kind == EntryKind::instance)
            by_host[name->host].instances[std::move(name->id)] = change.entry;
    }
    ProvenEntries proven;
    for (const auto& [host, its_changes] : by_host) {
        if (!is_proven(overlay, held, host, its_changes)) continue;
        for (const auto& [id, entry] : its_changes.instances) {
            if (entry != nullptr) proven.insert(entry);
        }
    }
    return proven;
}

}  // namespace grapevine::service
