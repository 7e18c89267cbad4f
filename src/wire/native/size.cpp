#include "wire/size.hpp"

#include "wire/native/job_fields.hpp"
#include "wire/native/rumor_fields.hpp"
#include "wire/native/state_fields.hpp"

namespace grapevine::wire {

std::size_t encoded_body_size(const Section& section) {
    return std::visit([](const auto& alternative) { return size_of_fields(alternative); }, section);
}

std::size_t encoded_size(const Section& section) {
    const std::size_t size = encoded_body_size(section);
    const std::size_t age_bytes = age_after(section) > 0 ? 2 + sizeof(EventFragment::age_ms) : 0;
    return 1 + varint_size(size) + size + age_bytes;
}

template <typename Part>
std::size_t encoded_size(const Part& part) {
    return size_of_fields(part);
}
template std::size_t encoded_size(const MemberRecord& record);
template std::size_t encoded_size(const JobSpan& span);
template std::size_t encoded_size(const Notice& notice);
template std::size_t encoded_size(const RumorItem& item);
template std::size_t encoded_size(const StateItem& item);
template std::size_t encoded_size(const SyncEntry& entry);
template std::size_t encoded_size(const SyncPull::Item& item);
template std::size_t encoded_size(const EventFrontier::Item& item);

std::size_t encoded_size(const StateRange& range, const StatePosition& lower) {
    FieldCounter counter{ByteCounter()};
    range_fields(counter, range, lower);
    return counter.output().size();
}

}  // namespace grapevine::wire
