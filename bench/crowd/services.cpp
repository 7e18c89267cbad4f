#include "crowd/services.hpp"

#include <algorithm>
#include <memory>
#include <utility>

#include "base/reader.hpp"
#include "crypto/signed_bytes.hpp"
#include "protocol/events/stream.hpp"
#include "protocol/map/cell.hpp"
#include "runtime/clock.hpp"
#include "service/manifest.hpp"
#include "service/notes.hpp"
#include "wire/native/codec.hpp"

namespace grapevine::crowd {
namespace {

using service::EntryKind;
using service::EntryName;

constexpr const char* kEverywhere = "everywhere";
constexpr std::uint32_t kEverywhereNumber = 1;
constexpr std::size_t kSmallServicesPerHost = 9;
constexpr std::size_t kSmallServiceSize = 20;
constexpr std::size_t kHostsPerFailure = 100;

/// All hosts use one salt, as the members of an overlay do once they have compared their maps.
const wire::StateSalt& salt() {
    static const wire::StateSalt value{
        protocol::stamp_at(static_cast<std::uint64_t>(runtime::wall_now().unix_ms)), 1};
    return value;
}

}  // namespace

Packets Services::register_all() {
    const std::size_t name_count = std::max(
        kSmallServicesPerHost, setup_.host_count * kSmallServicesPerHost / kSmallServiceSize);
    service::EntryWrites writes;
    add(kEverywhere, writes);
    std::string name;
    for (std::size_t index = 0; index < kSmallServicesPerHost; ++index) {
        name = fmt::format("app-{}", (host_.number() * kSmallServicesPerHost + index) % name_count);
        add(name, writes);
    }
    if (host_.number() % kHostsPerFailure == kHostsPerFailure / 2)
        fail(name, static_cast<std::uint32_t>(instances_.size()), writes);
    describe_host(writes);
    return publish(std::move(writes));
}

Packets Services::register_one(const std::string& name) {
    service::EntryWrites writes;
    add(name, writes);
    describe_host(writes);
    return publish(std::move(writes));
}

Packets Services::flip() {
    service::EntryWrites writes;
    if (std::erase(failing_, kEverywhereNumber) == 0) {
        fail(kEverywhere, kEverywhereNumber, writes);
    } else {
        writes.emplace_back(EntryName{host_.life().member, EntryKind::note, kEverywhere},
                            std::nullopt);
    }
    return publish(std::move(writes));
}

Packets Services::repeat_statuses() {
    return publish({});
}

std::size_t Services::available_count() const {
    return host_.is_up() ? instances_.size() - failing_.size() : 0;
}

void Services::add(const std::string& name, service::EntryWrites& writes) {
    const auto number = static_cast<std::uint32_t>(instances_.size() + 1);
    control::ServiceSpec spec{.id = name,
                              .name = name,
                              .port = 8000 + number,
                              .tags = {"http", "prod"},
                              .metadata = {{"version", "1.2.3"}}};
    // The ids of the first ten are their names. A later name can repeat on this host.
    if (number > kSmallServicesPerHost + 1) spec.id = fmt::format("{}-{}", name, number);
    if (number > kEverywhereNumber && number - kEverywhereNumber <= setup_.consul_count) {
        spec.consul = {.tags = spec.tags};
        spec.checks = {
            {.type = control::CheckType::http,
             .name = "service:" + name,
             .target = fmt::format("http://{}:{}/health",
                                   ip_to_string(host_.record()->addresses.front()), spec.port),
             .interval_ms = 10'000,
             .consul = control::ConsulCheck{.title = fmt::format("Service '{}' check", name)}}};
    }
    const EntryName entry{host_.life().member, EntryKind::instance, spec.id};
    instances_[entry] =
        must(service::encode(service::publication_of(must(control::completed(spec)), number)));
    writes.emplace_back(entry, instances_[entry]);
}

void Services::fail(const std::string& id, std::uint32_t number, service::EntryWrites& writes) {
    failing_.insert(std::ranges::lower_bound(failing_, number), number);
    const service::InstanceNote note{.number = number,
                                     .since_ms = runtime::wall_now().unix_ms,
                                     .text = "GET /health: 503 Service Unavailable"};
    writes.emplace_back(EntryName{host_.life().member, EntryKind::note, id},
                        must(service::encode(note)));
}

void Services::describe_host(service::EntryWrites& writes) const {
    const wire::MemberRecord& record = *host_.record();
    service::HostDescription description{record.name, record.addresses};
    for (const wire::Label& label : record.labels)
        description.labels.emplace_back(label.key, label.value);
    writes.emplace(writes.begin(), EntryName{record.member, EntryKind::host},
                   must(service::encode(description, service::manifest_of(instances_))));
}

Packets Services::publish(service::EntryWrites writes) {
    const MemberId member = host_.life().member;
    service::PublishedStatuses statuses{
        .next_number = static_cast<std::uint32_t>(instances_.size() + 1),
        .exceptions = {},
        .reads = std::vector{service::read_mark(kEverywhere)},
        .failing = failing_};
    for (const std::uint32_t number : failing_) statuses.add(number, service::Status::critical);
    writes.emplace_back(EntryName{member, EntryKind::statuses}, must(service::encode(statuses)));

    const WallTime now = runtime::wall_now();
    const auto body = std::make_shared<Bytes>();
    Writer writer(*body);
    writer.integer(salt().created.value());
    writer.integer(salt().random);
    for (auto& [name, content] : writes) {
        const std::string key = service::key_of(name);
        if (content && name.is_signed()) {
            content = crypto::sign_bytes(
                host_.identity(), service::signed_place(setup_.ring.overlay_name(), key), *content);
        }
        const Stamp stamp = clock_.read(static_cast<std::uint64_t>(now.unix_ms));
        const protocol::ValueContent value{
            .written = stamp,
            .writer = member,
            .is_deleted = !content,
            .bytes = std::string(as_text(content.value_or(Bytes())))};
        writer.sized_bytes(
            protocol::encode(protocol::Cell{{key, protocol::CellKind::value, {}}, stamp, value}));
    }

    const Epoch epoch(host_.started_as().value());
    if (std::exchange(epoch_, epoch) != epoch) sequence_ = {};
    sequence_ = sequence_.next();
    Packets packets;
    const std::uint16_t count = protocol::fragment_count_of(body->size());
    for (std::uint16_t index = 0; index < count; ++index) {
        packets.push_back(wire::native::encode(
            {wire::EventFragment{.stream = {member, epoch, wire::kStateChannel},
                                 .sequence = sequence_,
                                 .published_at = now,
                                 .topic = "s",
                                 .total_bytes = static_cast<std::uint32_t>(body->size()),
                                 .index = index,
                                 .count = count,
                                 .payload = {body, index * kFragmentBytesMax,
                                             protocol::fragment_bytes_of(body->size(), index)},
                                 .hops = 1}}));
    }
    return packets;
}

}  // namespace grapevine::crowd
