#include "keeper/relays.hpp"

#include <utility>

namespace grapevine::keeper {

void Relays::pass_on(MemberId from, std::uint64_t number, service::Inquiry inquiry,
                     Duration patience) {
    if (open_.size() >= kRelaysMax) return answer({from, number});
    Open& open = open_.emplace_back(Open{from, number});
    std::vector<MemberId> hosts = std::exchange(inquiry.onward, {});
    const auto take = [&open](MemberId host, const Bytes& readers) {
        open.answers.emplace_back(host, readers);
    };
    open.query = driver_.ask_hosts({.hosts = std::move(hosts),
                                    .payload = service::encode(inquiry).value(),
                                    .patience = patience,
                                    .answered = take,
                                    .ended = [this, &open] { finish(open); }});
}

void Relays::answer(const Open& open) {
    // The hosts whose answers do not fit are asked again in the next round.
    for (service::RelayedAnswers answers = open.answers;; answers.pop_back()) {
        auto bytes = service::encode(answers);
        if (bytes && bytes->size() <= kQueryAnswerBytesMax)
            return driver_.answer_host(open.from, open.number, *std::move(bytes));
    }
}

void Relays::finish(Open& open) {
    if (std::exchange(open.is_over, true)) return;
    answer(open);
    // Later, because its query is calling us.
    driver_.defer(lifetime_.guard(
        [this] { open_.remove_if([](const Open& each) { return each.is_over; }); }));
}

}  // namespace grapevine::keeper
