#include "sql/dd_sketch.hpp"

#include <algorithm>
#include <cassert>
#include <cmath>
#include <limits>

#include "base/fields.hpp"
#include "base/math.hpp"

namespace grapevine::sql {
namespace {

constexpr double kGamma = (1 + DdSketch::kAccuracy) / (1 - DdSketch::kAccuracy);

double log_gamma() {
    static const double value = math::log(kGamma);
    return value;
}

/// Sums of invalid data must not overflow.
std::uint64_t saturating_sum(std::uint64_t a, std::uint64_t b) {
    const std::uint64_t sum = a + b;
    return sum < a ? std::numeric_limits<std::uint64_t>::max() : sum;
}

/// Encodes signed numbers near zero in few bytes.
std::uint64_t zigzag(std::int32_t value) {
    return (static_cast<std::uint32_t>(value) << 1U) ^ static_cast<std::uint32_t>(value >> 31);
}

std::int32_t unzigzag(std::uint32_t value) {
    return static_cast<std::int32_t>((value >> 1U) ^ (0U - (value & 1U)));
}

void write_buckets(Writer& writer, const std::map<std::int32_t, std::uint64_t>& buckets) {
    writer.varint(buckets.size());
    if (buckets.empty()) return;
    std::int32_t at = buckets.begin()->first;
    writer.varint(zigzag(at));
    for (const auto& [bucket, times] : buckets) {
        writer.varint(static_cast<std::uint64_t>(bucket - at));
        writer.varint(times);
        at = bucket;
    }
}

void read_buckets(FieldReader& reader, std::map<std::int32_t, std::uint64_t>& buckets) {
    const std::int64_t lowest = DdSketch::bucket_of(DdSketch::kMagnitudeMin);
    const std::int64_t highest = DdSketch::bucket_of(DdSketch::kMagnitudeMax);
    constexpr auto kMax = static_cast<std::uint64_t>(DdSketch::kBucketsMax);
    std::uint64_t count = 0;
    reader.varint("dd_sketch.count", count, kMax);
    if (count == 0) return;
    std::uint32_t first = 0;
    reader.varint("dd_sketch.bucket", first);
    std::int64_t at = unzigzag(first);
    for (std::uint64_t index = 0; index < count && reader.is_sound(); ++index) {
        std::uint64_t step = 0;
        std::uint64_t times = 0;
        reader.varint("dd_sketch.bucket", step);
        reader.varint("dd_sketch.times", times);
        // The first step is 0; the buckets are in ascending order.
        reader.require("dd_sketch.bucket", (index == 0) == (step == 0) && step < kMax);
        at += static_cast<std::int64_t>(step % kMax);
        reader.require("dd_sketch.bucket", times != 0 && at >= lowest && at <= highest);
        if (reader.is_sound()) buckets.emplace(static_cast<std::int32_t>(at), times);
    }
    reader.require("dd_sketch.bucket",
                   buckets.empty() ||
                       buckets.rbegin()->first - buckets.begin()->first < DdSketch::kBucketsMax);
}

}  // namespace

std::int32_t DdSketch::bucket_of(double magnitude) {
    return static_cast<std::int32_t>(std::ceil(math::log(magnitude) / log_gamma()));
}

double DdSketch::value_of(std::int32_t bucket) {
    return 2 * math::exp(bucket * log_gamma()) / (kGamma + 1);
}

bool DdSketch::add(double value, std::uint64_t times) {
    if (std::isnan(value)) return false;
    const double magnitude = std::min(std::abs(value), kMagnitudeMax);
    if (magnitude < kMagnitudeMin) {
        zeros_ = saturating_sum(zeros_, times);
    } else {
        count_in(value > 0 ? positive_ : negative_, bucket_of(magnitude), times);
    }
    return true;
}

void DdSketch::count_in(Buckets& buckets, std::int32_t bucket, std::uint64_t times) {
    if (times == 0) return;
    const std::int32_t top = buckets.empty() ? bucket : std::max(bucket, buckets.rbegin()->first);
    const std::int32_t floor = top - kBucketsMax + 1;
    std::uint64_t& place = buckets[std::max(bucket, floor)];
    place = saturating_sum(place, times);
    while (buckets.begin()->first < floor) {
        const std::uint64_t below = buckets.begin()->second;
        buckets.erase(buckets.begin());
        std::uint64_t& lowest = buckets[floor];
        lowest = saturating_sum(lowest, below);
    }
}

void DdSketch::merge(const DdSketch& other) {
    // `other` may be this sketch.
    const DdSketch copy = other;
    zeros_ = saturating_sum(zeros_, copy.zeros_);
    for (const auto& [bucket, times] : copy.positive_) count_in(positive_, bucket, times);
    for (const auto& [bucket, times] : copy.negative_) count_in(negative_, bucket, times);
}

std::uint64_t DdSketch::count() const {
    std::uint64_t sum = zeros_;
    for (const Buckets* buckets : {&positive_, &negative_}) {
        for (const auto& [bucket, times] : *buckets) sum = saturating_sum(sum, times);
    }
    return sum;
}

void DdSketch::for_each(const std::function<void(double value, std::uint64_t times)>& tell) const {
    for (const auto& [bucket, times] : negative_) tell(-value_of(bucket), times);
    if (zeros_ > 0) tell(0, zeros_);
    for (const auto& [bucket, times] : positive_) tell(value_of(bucket), times);
}

std::optional<double> DdSketch::quantile(double q) const {
    assert(q >= 0 && q <= 1);
    const std::uint64_t total = count();
    if (total == 0) return std::nullopt;
    const double rank = q * static_cast<double>(total - 1);
    double seen = 0;
    for (auto entry = negative_.rbegin(); entry != negative_.rend(); ++entry) {
        seen += static_cast<double>(entry->second);
        if (seen > rank) return -value_of(entry->first);
    }
    seen += static_cast<double>(zeros_);
    if (seen > rank) return 0.0;
    for (const auto& [bucket, times] : positive_) {
        seen += static_cast<double>(times);
        if (seen > rank) return value_of(bucket);
    }
    // Only if a count is too large for the precision of a double.
    return positive_.empty() ? 0.0 : value_of(positive_.rbegin()->first);
}

Bytes DdSketch::encode() const {
    Bytes bytes;
    Writer writer(bytes);
    writer.varint(zeros_);
    write_buckets(writer, positive_);
    write_buckets(writer, negative_);
    return bytes;
}

Result<DdSketch> DdSketch::decode(ByteView bytes) {
    FieldReader reader(bytes);
    DdSketch sketch;
    reader.varint("dd_sketch.zeros", sketch.zeros_);
    read_buckets(reader, sketch.positive_);
    read_buckets(reader, sketch.negative_);
    GV_TRY_VOID(reader.finish("dd_sketch"));
    return sketch;
}

}  // namespace grapevine::sql
