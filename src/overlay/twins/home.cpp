#include "overlay/twins/home.hpp"

#include <algorithm>
#include <utility>

#include "storage/checked.hpp"

namespace grapevine::overlay {
namespace {

constexpr std::string_view kHomeRow = "home";

}  // namespace

Home::Home(std::string bucket, const std::vector<storage::Entry>& stored)
    : bucket_(std::move(bucket)) {
    const auto row = std::ranges::find(stored, kHomeRow, &storage::Entry::key);
    if (row == stored.end()) return;
    const ByteView value = storage::checked_value(*row).value_or(ByteView());
    if (value.size() == sizeof(Endpoint::ip)) std::ranges::copy(value, ip_.emplace().begin());
}

std::optional<storage::Write> Home::follow(Instant now, const Endpoint& address) {
    away_since_ = is_at(address) ? kNever : std::min(away_since_, now);
    if (ip_ && (away_since_ == kNever || now - away_since_ < kSettleTime)) return std::nullopt;
    ip_ = address.ip;
    return storage::checked_write(bucket_, std::string(kHomeRow),
                                  Bytes(address.ip.begin(), address.ip.end()));
}

}  // namespace grapevine::overlay
