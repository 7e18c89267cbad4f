// JobStream against a table with one entry for each event, and fetching between two streams.

#include <algorithm>
#include <array>
#include <gtest/gtest.h>

#include "base/random.hpp"
#include "protocol/groups/job_fetcher.hpp"
#include "protocol/groups/job_stream.hpp"
#include "support/seeds.hpp"

namespace grapevine::protocol::job_stream_model_test {
namespace {

using grapevine::testing::for_each_seed;

constexpr std::uint64_t kEvents = 40;
struct Entry {
    bool is_finished = false;
    bool is_here = false;
    wire::JobRow row{};
};
using Table = std::array<Entry, kEvents + 3>;

void change(Random& random, JobStream& stream, Table& table) {
    const std::uint64_t at = 1 + random.below(kEvents);
    Entry& entry = table.at(at);
    switch (random.below(4)) {
        case 0:
            EXPECT_EQ(stream.add(at, {}, {"t", {}}), !entry.is_finished && !entry.is_here);
            entry.is_here = !entry.is_finished;
            break;
        case 1: {
            const std::uint64_t last = at + random.below(3);
            stream.finish({at, last});
            for (std::uint64_t each = at; each <= last; ++each) table.at(each) = {true};
            break;
        }
        case 2: {
            const wire::JobRow row{static_cast<std::uint32_t>(1 + random.below(3)),
                                   MemberId(1 + random.below(2))};
            EXPECT_EQ(stream.merge(at, row), !entry.is_finished && row > entry.row);
            if (!entry.is_finished) entry.row = std::max(entry.row, row);
            break;
        }
        default:
            stream.forget(at);
            entry.is_here = false;
    }
}

TEST(JobStreamModel, it_agrees_with_a_table) {
    for_each_seed(100, [](std::uint64_t seed) {
        Random random(seed);
        JobTotals totals;
        JobStream stream(totals);
        Table table;
        stream.extend({1, kEvents + 2});
        for (int step = 0; step < 120; ++step) {
            change(random, stream, table);
            stream.check_invariants();
            Table told;
            for (const wire::JobSpan& span : stream.spans()) {
                for (std::uint64_t at = span.first; at <= span.last; ++at)
                    told.at(at) = {.is_finished = span.row.turn == 0, .row = span.row};
            }
            std::uint64_t hole = 0;
            std::uint64_t next = 0;
            for (std::uint64_t at = kEvents + 2; at > 0; --at) {
                const Entry& entry = table.at(at);
                if (!entry.is_finished && !entry.is_here) hole = at;
                if (entry.is_here && entry.row.turn == 0) next = at;
                ASSERT_EQ(told.at(at).is_finished, entry.is_finished) << at;
                ASSERT_EQ(told.at(at).row, entry.row) << at;
                ASSERT_EQ(stream.hole_from(at).value_or(JobStream::Range()).first, hole) << at;
            }
            ASSERT_EQ(stream.next_to_begin(), next);
            ASSERT_EQ(totals.bytes, stream.jobs().size() * (1 + JobStream::kJobOverheadBytes));
        }
    });
}

TEST(JobStreamModel, fetching_over_a_lossy_line_brings_all_that_the_source_has) {
    for_each_seed(30, [](std::uint64_t seed) {
        Random random(seed);
        JobTotals totals;
        JobStream source(totals);
        JobStream copy(totals);
        for (std::uint64_t at = 1; at <= kEvents; ++at) {
            Bytes payload(random.chance(0.2) ? random.below(100'000) : random.below(3));
            for (std::uint8_t& byte : payload) byte = static_cast<std::uint8_t>(random.next());
            if (random.chance(0.2)) continue;  // The source lacks it too.
            random.chance(0.3) ? source.finish({at, at}) : source.add(at, {}, {"t", payload});
        }
        copy.extend({1, kEvents});
        JobFetcher fetcher;
        for (int round = 0; round < 2000; ++round) {
            const auto request = fetcher.request(copy.hole_from(fetcher.position()), kEvents);
            if (!request) continue;
            for (const wire::JobPart& part : answer_request(source, *request)) {
                if (random.chance(0.1)) continue;
                fetcher.take(copy, part,
                             [&](const BatchEntry& job) { copy.add(part.sequence, {}, job); });
            }
        }
        ASSERT_EQ(copy.jobs().size(), source.jobs().size());
        for (const auto& [at, job] : source.jobs())
            EXPECT_TRUE(std::ranges::equal(copy.jobs().at(at).event.view(), job.event.view()));
    });
}

}  // namespace
}  // namespace grapevine::protocol::job_stream_model_test
