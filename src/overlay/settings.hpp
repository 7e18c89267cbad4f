#pragma once

#include <array>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "admission/documents.hpp"
#include "base/bytes.hpp"
#include "base/endpoint.hpp"
#include "base/ids.hpp"
#include "base/subnet.hpp"
#include "base/time.hpp"
#include "crypto/identity.hpp"
#include "crypto/key_ring.hpp"
#include "protocol/aggregate/zone_bodies.hpp"
#include "protocol/groups/job_disk.hpp"
#include "protocol/membership/config.hpp"
#include "storage/overlay_image.hpp"
#include "storage/state_image.hpp"
#include "wire/messages.hpp"

namespace grapevine::overlay {

/// Computes the attributes of a zone from the rows of its parts, which are of that level of the
/// tree. Empty if the computation failed: the zone keeps its old attributes. The result must depend
/// on the statements and rows only, because all members that hold the same rows must compute the
/// same bytes (protocol::encode_attributes). Called on the thread of the overlay.
using Summarise = std::function<std::optional<Bytes>(
    std::size_t level, const std::vector<protocol::SummaryStatement>& statements,
    const std::vector<protocol::SharedRow>& rows)>;

/// The configuration of an overlay, already checked.
struct Settings {
    std::string name;
    crypto::Cipher cipher{};
    /// The first key seals. The keys of a rotation replace these (rotation.hpp); then there need
    /// be none.
    std::vector<crypto::OverlayKey> keys;
    /// Who may sign notices. Empty: every member may sign notices of rotation, and no others.
    std::vector<crypto::PublicKey> operators;
    /// Set by the overlay: `operators` was empty although the stored mode is `enforce`, and now has
    /// the author of that ruling. Without an operator every member would refuse this host.
    bool is_operator_assumed = false;
    /// Enforces admission until a ruling says otherwise. A ticket implies that.
    bool is_admission_required = false;
    std::optional<admission::SecretTicket> ticket;
    protocol::ProtocolConfig protocol;
    /// Those of `protocol` that must be equal on all members, as text. Our record has its hash.
    std::optional<std::string> common;
    std::string member_name;
    std::vector<wire::Label> labels;
    std::vector<Endpoint> addresses;  ///< Published in our record, best first.
    std::vector<Subnet> subnets;      ///< All addresses of this host.
    std::vector<std::string> seeds;   ///< "host:port"; names are resolved again and again.
    /// Multicast groups to which the driver sends our announcements. Empty: no announcements.
    std::vector<Endpoint> groups;
    /// Patterns of topics that we send to their subscribers only (protocol/events/channels.hpp).
    std::vector<std::string> subscriber_topics;
    /// The driver opens and accepts the connections of feeds (protocol/feeds/feed_connection.hpp).
    bool has_feeds = false;
    /// An ephemeral host is in a group that scales by itself, so it may be the only one.
    protocol::JobSettings jobs;
    /// The driver writes later, and calls `Overlay::written`. Otherwise a write has happened before
    /// the next input.
    bool is_written_later = false;
    Summarise summarise;  ///< Empty: the members of zones are counted, and nothing else.
    /// Instead of `summarise`, if it returns true: the driver calls `Summaries::evaluated` later.
    std::function<bool(const std::vector<protocol::SummaryStatement>&,
                       const protocol::Astrolabe::Evaluation&)>
        summarise_later;
};

/// The inputs that differ at each start.
struct Start {
    storage::OverlayImage image;                    ///< As loaded; empty at the first start.
    storage::StateImage state;                      ///< The shared map, as loaded.
    std::vector<storage::Entry> admission;          ///< All of admission::bucket_of.
    protocol::JobImage jobs;                        ///< The job store, as loaded.
    std::array<std::uint8_t, 32> fresh_identity{};  ///< Used and stored if the image has none.
    Boot boot;                                      ///< 64 random bits.
    std::array<std::uint8_t, 32> cookie_secret{};   ///< Random.
    std::array<std::uint8_t, 32> boot_key{};        ///< Random: the private half of the boot key.
    std::uint64_t seed = 0;                         ///< For all random choices of the protocol.
    /// Civil time of this start. It numbers our stream of events if the image is older: a disk that
    /// was restored from an old copy does not know the numbers of later lives.
    WallTime started{0};
    Instant now{};  ///< The same moment on the clock of the driver.
};

}  // namespace grapevine::overlay
