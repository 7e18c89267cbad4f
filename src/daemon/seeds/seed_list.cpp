#include "daemon/seeds/seed_list.hpp"

#include <algorithm>
#include <fmt/core.h>
#include <set>
#include <span>
#include <utility>

#include "base/text/encoding.hpp"
#include "daemon/limits.hpp"
#include "daemon/settings/overlay_spec.hpp"

namespace grapevine::daemon {

Outcome<std::vector<std::string>> parse_seed_list(std::string_view output) {
    constexpr std::string_view kSeparators = " \t\r\n,";
    if (output.size() > kSeedsOutputBytesMax) {
        return refuse(Refusal::Code::over_limit,
                      fmt::format("it printed more than {} bytes", kSeedsOutputBytesMax),
                      "let it print only addresses; a few are enough");
    }
    output = GV_TRY(decode_text(output, "its output"));
    std::set<std::string> seeds;
    std::size_t begin = output.find_first_not_of(kSeparators);
    while (begin != std::string_view::npos) {
        const bool is_comment = output[begin] == '#';
        const std::size_t end = output.find_first_of(is_comment ? "\n" : kSeparators, begin);
        const std::string word(output.substr(begin, end - begin));
        for (std::string& seed : is_comment ? std::vector<std::string>() : seeds_in({word})) {
            if (const auto checked = check_seed(seed); !checked) {
                return refuse(Refusal::Code::invalid,
                              fmt::format("in its output, {}", checked.error().message),
                              "let it print only HOST or HOST:PORT, one in a line");
            }
            seeds.insert(std::move(seed));
        }
        begin = output.find_first_not_of(kSeparators, end);
    }
    if (seeds.empty()) {
        return refuse(Refusal::Code::not_found, "it printed no seed",
                      "let it print the hosts of the overlay; this host may be among them");
    }
    return std::vector<std::string>(seeds.begin(), seeds.end());
}

bool SeedList::is_due(Instant now, Need need) const {
    if (!ended_at_) return true;
    return now - *ended_at_ >= (failure_ || need == Need::alone ? pause_ : kRefreshInterval);
}

void SeedList::take(Instant now, Need need, Outcome<std::vector<std::string>> listed) {
    const bool was_retry = ended_at_ && (failure_ || need == Need::alone);
    pause_ = was_retry ? std::min(pause_ * 2, kPauseMax) : kPauseFirst;
    ended_at_ = now;
    if (!listed) {
        failure_ = std::move(listed.error());
        return;
    }
    failure_.reset();
    seeds_ = *std::move(listed);
    if (seeds_.size() <= kListedSeedsMax) return;
    // At random, so that neither dead hosts at the top of a list nor its order keep a host alone.
    random_.shuffle(std::span(seeds_));
    seeds_.resize(kListedSeedsMax);
}

}  // namespace grapevine::daemon
