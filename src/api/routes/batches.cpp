#include <fmt/core.h>

#include "api/asking.hpp"
#include "api/routes.hpp"
#include "base/event_batch.hpp"
#include "client/limits.hpp"

// Publishing many events with one request: docs/reference/batches.md.
namespace grapevine::api {

void add_fields(AnswerFields& to, const control::PublishReceipt::Run& run) {
    to.name("EventRun", "Events with consecutive sequences.");
    to.add("sequence", run.sequence, {"Of the first."});
    to.add("count", run.count);
    to.add_optional("channel", run.channel, {"Only of events that go to subscribers only."});
}

namespace {

struct BatchReceipt {
    control::PublishReceipt of;
};
void add_fields(AnswerFields& to, const BatchReceipt& receipt) {
    to.name("BatchReceipt");
    to.add("publisher", receipt.of.publisher);
    to.add("epoch", receipt.of.epoch);
    to.add("runs", receipt.of.runs, {"All events, in the order of the batch."});
}

/// Returns the topics, without those that repeat the one before.
Outcome<std::vector<std::string_view>> check_batch(ByteView batch) {
    std::vector<std::string_view> topics;
    Reader reader(batch);
    for (std::size_t number = 1; number == 1 || !reader.at_end(); ++number) {
        const auto entry = read_batch_entry(reader);
        if (!entry) {
            return refuse(
                Refusal::Code::invalid,
                fmt::format("ends within the {} of event {}", entry.error().field, number),
                "for each event, send the length of its topic (1 byte), that of its payload "
                "(4 bytes, big-endian), the topic and the payload",
                "body");
        }
        if (number > kPublishBatchEventsMax ||
            (number > 1 && batch.size() > kPublishBatchBytesMax)) {
            return refuse(Refusal::Code::over_limit,
                          fmt::format("has more than {} events or {} bytes", kPublishBatchEventsMax,
                                      kPublishBatchBytesMax),
                          "send several batches, and a large event in one of its own", "batch");
        }
        if (number == 1) GV_TRY_VOID(check_payload(entry->payload.size(), "payload"));
        if (!topics.empty() && entry->topic == topics.back()) continue;
        if (auto checked = check_topic(entry->topic, "topic"); !checked) {
            checked.error().message += fmt::format(" (event {})", number);
            return std::unexpected(checked.error());
        }
        topics.push_back(entry->topic);
    }
    return topics;
}

void handle_batch(Service& service, const CallPointer& call) {
    const ByteView batch = as_bytes(call->request.body);
    const auto topics = check_batch(batch);
    if (!topics) return call->refuse(topics.error());
    const auto& limits = call->caller.limits();
    for (const std::string_view topic : *topics) {
        if (const auto allowed = limits.permit_topic(topic); !allowed)
            return call->refuse(allowed.error());
    }
    service.control().publish(
        call->path_value("overlay"), control::PublishBatch{Bytes(batch.begin(), batch.end())},
        answer(call, [](const Call& asked, const control::PublishReceipt& receipt) {
            asked.reply(encode(BatchReceipt{receipt}));
        }));
}

}  // namespace

Route batch_route() {
    return Route("POST /v1/overlays/{overlay}/batches", "publishBatch", Access::publish,
                 handle_batch)
        .about("Publish many events",
               "All in their order, or none. docs/reference/batches.md has the format of the body.")
        .takes_bytes()
        .answers<BatchReceipt>(202)
        .fails_with({ProblemKind::busy});
}

}  // namespace grapevine::api
