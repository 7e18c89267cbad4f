#include "protocol/groups/stored_jobs.hpp"

#include <gtest/gtest.h>

#include "base/bytes.hpp"
#include "protocol/groups/job_disk.hpp"
#include "protocol/groups/job_rows.hpp"
#include "protocol/groups/limits.hpp"

namespace grapevine::protocol::stored_jobs_test {
namespace {

const wire::GroupId kGroup(7);
const wire::StreamId kStream{MemberId(0xab), Epoch(3)};

StoreRow row_with_job(std::uint64_t first, std::uint64_t sequence) {
    return row_of(kGroup, kStream,
                  StoredRun{first, {{sequence, WallTime{1000}, {"t", as_bytes("payload")}}}});
}

TEST(JobRows, a_run_has_its_stored_form) {
    const StoreRow row = row_with_job(4, 6);
    EXPECT_EQ(row.key, "00000007/00000000000000ab00000003/0000000000000004");
    EXPECT_EQ(to_hex(ByteView(row.value).subspan(8)), "0102e8070100000007747061796c6f6164");
    const StoredRun run = run_in(row).value_or(StoredRun());
    ASSERT_EQ(run.jobs.size(), 1U);
    EXPECT_EQ(run.jobs.front().sequence, 6U);
    EXPECT_EQ(as_text(run.jobs.front().event.payload), "payload");
}

TEST(JobRows, a_changed_or_cut_or_moved_row_is_damaged) {
    const StoreRow good = row_with_job(1, 1);
    JobImage image;
    for (std::size_t at = 0; at < good.value.size(); ++at) {
        StoreRow row = good;
        row.value[at] ^= 1U;
        image.add(row);
        row.value.resize(at);
        image.add(row);
    }
    image.add({row_with_job(2, 2).key, good.value});
    image.add({"", good.value});
    EXPECT_EQ(image.damaged_keys.size(), 2 * good.value.size() + 2);
    EXPECT_TRUE(image.groups.empty());
}

TEST(StoredJobsIndex, single_jobs_between_other_events_share_extents) {
    JobImage image;
    for (std::uint64_t job = 1; job <= 1000; ++job) image.add(row_with_job(2 * job - 1, 2 * job));
    const StoredJobs& stored = image.groups.at(kGroup).streams.at(kStream).jobs;
    EXPECT_EQ(stored.extents().size(), 3U) << "168 bytes for each job";
    JobTotals totals;
    JobStream state(totals);
    state.extend({1, 2010});
    EXPECT_EQ(stored.backlog(state).jobs, 1000U);
    EXPECT_EQ(stored.lack_from(state, 0).value_or(JobStream::Range()).first, 2001U);
    const JobStream::Range first = stored.extents().begin()->second.range;
    state.finish({1, first.last - 1});
    EXPECT_TRUE(stored.finished(state).empty());
    state.finish({first.last, first.last});
    EXPECT_EQ(stored.finished(state).size(), 1U);
    EXPECT_EQ(stored.backlog(state).jobs, 1000 - first.last / 2);
}

TEST(JobDiskLimits, only_so_many_reads_wait) {
    JobDisk disk;
    for (std::size_t read = 0; read < kJobReadsMax; ++read) ASSERT_TRUE(disk.begin_read());
    EXPECT_FALSE(disk.begin_read());
    disk.end_read();
    EXPECT_TRUE(disk.begin_read());
}

}  // namespace
}  // namespace grapevine::protocol::stored_jobs_test
