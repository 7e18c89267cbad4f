#include "dns/responder.hpp"

#include <algorithm>

#include "control/service_readers.hpp"
#include "control/services_lookup.hpp"
#include "dns/limits.hpp"

namespace grapevine::dns {
namespace {

/// Differs when the records of the subject can differ.
std::vector<std::uint64_t> indexes_of(const control::ServiceLookup& lookup,
                                      const Subject& subject) {
    if (subject.kind != Subject::Kind::service) return {lookup.indexes().hosts};
    std::vector<std::uint64_t> indexes;
    for (const std::string& name : lookup.names_like(subject.label)) {
        indexes.push_back(lookup.index_of(name));
    }
    return indexes;
}

}  // namespace

bool Responder::is_this_host(const Endpoint& from) const {
    return from.is_loopback() ||
           std::ranges::count(options_.own_addresses, from.ip, &Endpoint::ip) > 0;
}

bool Responder::may_ask(const Endpoint& from) const {
    const auto has_it = [&](const Subnet& network) { return network.contains(from); };
    return is_this_host(from) || std::ranges::any_of(options_.networks, has_it);
}

Bytes Responder::answer(ByteView message, const Endpoint& from, Way way) {
    ++counters_.questions;
    const std::optional<Question> question = read_question(message);
    if (!question || question->error == Code::format_error) ++counters_.malformed;
    if (!question) return {};
    std::size_t bytes_max = kDnsMessageBytesMax;
    if (way == Way::udp) {
        bytes_max = std::min(question->datagram_bytes, kDnsDatagramBytesMax);
        if (!is_this_host(from)) bytes_max = std::min(bytes_max, message.size());
    }
    AnswerWriter writer(*question, bytes_max, options_.ttl_seconds);
    Code code = may_ask(from) ? question->error : Code::refused;
    if (code == Code::no_error) code = resolve(*question, writer);
    if (code == Code::refused) ++counters_.refused;
    if (code == Code::server_failure) ++counters_.failed;
    if (writer.is_truncated()) ++counters_.truncated;
    return writer.finish(code);
}

std::size_t Responder::domain_labels(const Name& name) const {
    std::size_t longest = 0;
    for (const Name& domain : options_.domains) {
        const bool is_below = domain.size() <= name.size() &&
                              std::ranges::equal(domain, NameView(name).last(domain.size()));
        if (is_below) longest = std::max(longest, domain.size());
    }
    return longest;
}

Code Responder::resolve(const Question& question, AnswerWriter& writer) {
    using Section = AnswerWriter::Section;
    const std::size_t labels = domain_labels(question.name);
    if (labels == 0) return Code::refused;
    if (labels == question.name.size()) {
        writer.add_soa(question.type == Type::soa ? Section::answer : Section::authority, labels);
        return Code::no_error;
    }
    const Subject subject = subject_of(question.name, labels);
    std::vector<Record>* records = nullptr;
    if (const auto services = source_(subject.overlay)) {
        if (!(*services)->lookup().is_settled()) return Code::server_failure;
        records = find(**services, question, subject);
        if (records != nullptr && subject.kind == Subject::Kind::service) {
            for (const std::string& name : (*services)->lookup().names_like(subject.label))
                (*services)->readers().note({.kind = control::ReaderKind::dns, .name = name});
        }
    } else if (subject.overlay.empty() || services.error().code == Refusal::Code::unavailable) {
        return Code::server_failure;
    }
    if (records == nullptr || records->empty()) {
        writer.add_soa(Section::authority, labels);
    } else {
        add_shuffled(*records, writer);
    }
    return records == nullptr ? Code::no_such_name : Code::no_error;
}

std::vector<Record>* Responder::find(const control::Services& services, const Question& question,
                                     const Subject& subject) {
    std::vector<std::uint64_t> indexes = indexes_of(services.lookup(), subject);
    std::pair key(to_wire(question.name), question.type);
    if (const auto found = cache_.find(key); found != cache_.end()) {
        if (found->second.indexes == indexes) return &found->second.records;
        cached_ -= 1 + found->second.records.size();
        cache_.erase(found);
    }
    auto records = records_of(services, subject, question.type);
    if (!records) return nullptr;
    if (cached_ + 1 + records->size() > kDnsCachedMax) {
        cache_.clear();
        cached_ = 0;
    }
    cached_ += 1 + records->size();
    Entry& entry = cache_[std::move(key)];
    entry = {std::move(indexes), *std::move(records)};
    return &entry.records;
}

/// Draws only as many as fit, so that the work depends on the size of the answer alone.
void Responder::add_shuffled(std::vector<Record>& records, AnswerWriter& writer) {
    for (std::size_t next = 0; next < records.size(); ++next) {
        const std::size_t drawn = next + random_.below(records.size() - next);
        if (drawn != next) std::swap(records[next], records[drawn]);
        // A name has at most one alias.
        if (!writer.add(records[next]) || records[next].type == Type::cname) return;
    }
}

}  // namespace grapevine::dns
