#include <array>

#include "base/limits.hpp"
#include "control/limits.hpp"
#include "control/settings.hpp"

// The settings of an overlay, in the order of docs/reference/configuration.md.
namespace grapevine::control {
namespace {

using Spec = OverlaySpec;
using Type = Setting::Type;
constexpr auto kAtReload = Setting::Change::at_reload;
constexpr auto kNotOverApi = Setting::Where::not_over_api;

constexpr std::int64_t kSecond = 1000;
constexpr std::int64_t kHour = 3600 * kSecond;
constexpr std::int64_t kDay = 24 * kHour;
constexpr std::int64_t kMebibyte = 1024 * 1024;

// The reasons for the ranges: intervals below 20 ms (rumors: 10 ms) are within the noise of timers,
// and failures reported after more than an hour help no one. phi = 1 suspects a member in one of 10
// cases, phi = 100 never. A zone with one representative has no quorum. With rumor_k = 10 rumors
// miss one member in 60,000 (see the paper). A store for events must hold the largest event.
const std::array kOverlaySettings = {
    row("overlay.protocol", &Spec::protocol, kProtocolNames,
        "The protocol of the members. Gossiperl daemons use `gossiperl`.",
        {.default_text = "grapevine"}),
    row("overlay.bind", &Spec::bind, Type::address, {},
        "The UDP address of this overlay, or an interface (eth1:9471), a network (10.0.0.0/8:9471) "
        "or a host name. "
        "[::]:9471 accepts IPv6 and IPv4. Port 0 selects a free "
        "port and writes it to STATE/run.json. An overlay that is created at run time without this "
        "setting gets the first free port from 9471 on. The default address of a native overlay "
        "is [::] if the host or a seed needs IPv6 when the daemon starts or creates it.",
        {.default_text = "0.0.0.0:9471"}),
    row("overlay.client_key", &Spec::client_key, Type::text, {0, kOldTextBytesMax},
        "The symmetric key of the gossiperl clients that connect to this native overlay over "
        "loopback. Copy it from their settings.",
        {.default_words = "none: old clients are not served"}),
    row("overlay.client_port", &Spec::client_port, Type::integer, {0, 65'535},
        "The UDP port on loopback for gossiperl clients; 0 selects a free port.",
        {.default_words = "the port of bind + 1000; in a gossiperl overlay with multicast + 1"}),
    row("overlay.advertise", &Spec::advertise, Type::list, {0, kMemberAddressesMax},
        "Addresses at which other members reach this host, best first, at most 4. Required behind "
        "NAT. Also interfaces, networks and host names. Port 0 means the port of bind.",
        {.default_words = "the addresses of bind", .change = kAtReload}),
    row("overlay.seeds", &Spec::seeds, Type::list, {0, kSeedsMax},
        "HOST:PORT of members that introduce this member to all others, at most 64. One that "
        "answers is enough. Names are resolved again regularly. The default port is 9471.",
        {.own_flag = "--seed", .change = kAtReload}),
    row("overlay.keys", &Spec::keys, Type::list, {0, kKeysMax},
        "Keys as `grapevine keys generate` prints them (ID:SECRET), at most 8. The first key "
        "encrypts what this member sends; all keys decrypt what it receives. Every user of the "
        "host can see flags while a program starts: prefer the file. `open` in place of a key "
        "admits everyone who knows "
        "the name of the overlay.",
        {.default_words = "made at the first start, if there are no seeds and no multicast",
         .own_flag = "--key",
         .change = kAtReload}),
    row("overlay.operators", &Spec::operators, Type::list, {0, kOperatorsMax},
        "Public keys of the people who may decide for the whole overlay, as `grapevine operator "
        "new` prints them, at most 8. Set the same on all members. Without operators every member "
        "may rotate keys, and no one may wipe data or roll out settings.",
        {.own_flag = "--operator"}),
    row("overlay.admission", &Spec::admission, kAdmissionNames,
        "With `required`, this host talks only to admitted hosts from its first start, until an "
        "operator switches admission off. It needs `operators`.",
        {.default_words = "optional; required with a ticket", .alone = "required"}),
    row("overlay.ticket", &Spec::ticket, Type::text, {},
        "The secret with which this host asks for its admission. `join` takes it from the "
        "invitation."),
    row("overlay.multicast", &Spec::multicast, Type::text, {},
        "Hosts on the same network find each other without seeds: `on` (in the group "
        "239.255.94.71:9470, with an IPv6 bind [ff15::9471:9470]:9470), `off`, or another group "
        "with a port. All hosts need the same key. If no overlay is defined, `agent --multicast` "
        "creates the overlay lan, which is open to everyone.",
        {.default_text = "off", .alone = "on"}),
    row("overlay.profile", &Spec::profile, kProfileNames,
        "How fast failures are detected: fast (well below a second, over three times the idle "
        "traffic), lan, or wan (for long and varying round trips).",
        {.default_text = "lan", .rollout = 1}),
    row("overlay.cipher", &Spec::cipher, kCipherNames,
        "Set the same on all members. AES is faster on processors with AES instructions.",
        {.default_text = "chacha20-poly1305"}),
    row("overlay.member_name", &Spec::member_name, Type::text, {0, kMemberNameBytesMax},
        "The name of this member. 1 to 64 of A-Z, a-z, 0-9, '.', '_' and '-'.",
        {.default_words = "name", .change = kAtReload}),
    row("overlay.labels", &Spec::labels, Type::labels, {0, kLabelsMax},
        "The labels of this member, in addition to those of the host.",
        {.default_words = "labels", .own_flag = "--label", .change = kAtReload}),
    row("overlay.wait_for", &Spec::wait_for, Type::integer, {1, kMembersMax},
        "After its start the daemon is ready only when this many members, itself included, are "
        "alive.",
        {.default_text = "1", .change = kAtReload}),
    row("overlay.retention_age", &Spec::retention_age_ms, Type::duration, {kSecond, 7 * kDay},
        "How long events are kept for subscribers that reconnect.",
        {.default_text = "5m", .rollout = 11}),
    row("overlay.retention_bytes", &Spec::retention_bytes, Type::size,
        {kMebibyte, 4096 * kMebibyte}, "How many bytes of events are kept, in memory.",
        {.default_text = "16MiB", .rollout = 12}),
    row("overlay.detector", &Spec::detector, kDetectorNames,
        "How failed members are detected. `rings`: three fixed observers of each member vote; "
        "`swim`: random probes, with Lifeguard; `heartbeat`: gossiped counters (van Renesse, "
        "Minsky, Hayden 1998); `phi`: how improbable a silence is (Hayashibara et al. 2004). Set "
        "the same on all members.",
        {.default_words = "rings; with the profile wan: swim", .is_common = true}),
    row("overlay.ring_pause", &Spec::ring_pause_ms, Type::duration, {0, kHour},
        "Detector rings: how much longer than the profile allows a member may be silent, as on an "
        "overloaded host. Every death is noticed so much later. Set the same on all members.",
        {.default_words = "0s", .is_common = true}),
    row("overlay.heartbeat_interval", &Spec::heartbeat_interval_ms, Type::duration, {20, 60'000},
        "Detector heartbeat: how often this member sends all counters to another member. Set the "
        "same on all members.",
        {.default_words = "200ms with the profile fast, 1s with lan, 2s with wan",
         .rollout = 2,
         .is_common = true}),
    row("overlay.heartbeat_fail", &Spec::heartbeat_fail_ms, Type::duration, {0, kHour},
        "Detector heartbeat: a member has failed if its counter has not increased for this time. "
        "0s: computed from the number of members for one error in a million (see the paper): 20 "
        "intervals for 5 members, 31 for 100, 40 for 1,000.",
        {.default_words = "computed", .rollout = 3}),
    row("overlay.heartbeat_subnet_label", &Spec::heartbeat_subnet_label, Type::text,
        {0, kLabelKeyBytesMax},
        "Detector heartbeat: members with the same value of this label form a subnet. Members send "
        "counters within their subnet; one of them per interval sends its counters to another "
        "subnet. Set the same on all members.",
        {.default_words = "none: one level", .is_common = true}),
    row("overlay.phi_interval", &Spec::phi_interval_ms, Type::duration, {20, 60'000},
        "Detector phi: how often a member pings each member that it observes.",
        {.default_words = "300ms with the profile fast, 1s with lan, 2s with wan", .rollout = 4}),
    row("overlay.phi_threshold", &Spec::phi_threshold, Type::integer, {1, 100},
        "Detector phi: a member has failed if the probability of its silence is below 10 to the "
        "power of minus this number.",
        {.default_words = "8", .rollout = 5}),
    row("overlay.phi_pause", &Spec::phi_pause_ms, Type::duration, {0, kHour},
        "Detector phi: the length of a pause that is normal for a member, such as for garbage "
        "collection.",
        {.default_words = "150ms with the profile fast, 1s with lan, 10s with wan", .rollout = 6}),
    row("overlay.phi_monitors", &Spec::phi_monitors, Type::integer, {1, 32},
        "Detector phi: how many members each member observes.",
        {.default_words = "3 with the profile fast, else 5", .rollout = 7}),
    row("overlay.zone_label", &Spec::zone_label, Type::text, {0, kLabelKeyBytesMax},
        "Members with the same value of this label form a zone. They gossip and detect failures "
        "within it; the representatives of a zone exchange data with other zones. Set the same on "
        "all members.",
        {.default_words = "none: one zone", .is_common = true}),
    row("overlay.zone_representatives", &Spec::zone_representatives, Type::integer, {2, 8},
        "Zones: how many members of each zone communicate with other zones. Set the same on all "
        "members.",
        {.default_words = "3", .is_common = true}),
    row("overlay.zone_interval", &Spec::zone_interval_ms, Type::duration, {100, 60'000},
        "Zones: how often each representative contacts each other zone. A zone that is silent for "
        "ten intervals has failed.",
        {.default_words = "1s"}),
    row("overlay.service_policy", &Spec::service_policy, Type::text, {0, kPolicyBytesMax},
        "Which instances this host uses, unless the service has a policy: all; near, which is the "
        "own zone and the nearest ones when too few are left; local; or an order such as "
        "zone:fra,zone:ams or tag:primary,tag:standby.",
        {.default_words = "all", .change = kAtReload}),
    row("overlay.summary_path", &Spec::summary_path, Type::text, {},
        "Labels that define zones within zones, from the top, such as \"region/dc\". Members "
        "outside of a zone receive a summary of it. Set the same on all members.",
        {.default_words = "none: no summaries", .is_common = true}),
    row("overlay.summary_interval", &Spec::summary_interval_ms, Type::duration, {100, 60'000},
        "Summaries: how often each member exchanges them.", {.default_words = "1s"}),
    row("overlay.dissemination", &Spec::dissemination, kDisseminations,
        "How events reach all members. `tree`: one copy per member, along a tree that the members "
        "form themselves (Plumtree); `rumor`: rumor mongering (Demers et al. 1987), about six to "
        "nine copies per member, robust against churn. Set the same on all members for best "
        "results; events arrive with different settings too.",
        {.default_words = "tree", .is_common = true}),
    row("overlay.rumor_direction", &Spec::rumor_direction, kRumorDirections,
        "Dissemination rumor: members send new events, request them, or both. With pull alone "
        "every member sends a request in every interval.",
        {.default_words = "push-pull"}),
    row("overlay.rumor_feedback", &Spec::rumor_feedback, kRumorFeedbacks,
        "Dissemination rumor: on: only contacts that already had the event count as useless; off "
        "(blind): every contact counts. Set the same on all members: a member without replies "
        "continues to send.",
        {.default_words = "on", .is_common = true}),
    row("overlay.rumor_removal", &Spec::rumor_removal, kRumorRemovals,
        "Dissemination rumor: a member stops sending an event after rumor_k useless contacts in a "
        "row (counter), or after each with the probability 1 in rumor_k (coin).",
        {.default_words = "counter"}),
    row("overlay.rumor_k", &Spec::rumor_k, Type::integer, {1, 100},
        "Dissemination rumor: a higher number sends more copies and leaves fewer members to the "
        "repair.",
        {.default_words = "3", .rollout = 8}),
    row("overlay.rumor_fanout", &Spec::rumor_fanout, Type::integer, {1, 32},
        "Dissemination rumor: how many members a member contacts in one interval.",
        {.default_words = "3", .rollout = 9}),
    row("overlay.rumor_interval", &Spec::rumor_interval_ms, Type::duration, {10, 60'000},
        "Dissemination rumor: how often a member with new events contacts other members. A single "
        "event is sent at once.",
        {.default_words = "100ms", .rollout = 10}),
    row("overlay.subscriber_topics", &Spec::subscriber_topics, Type::list,
        {0, kSubscriberTopicsMax},
        "Patterns of topics, such as `metrics.>`. Events that are published here on these topics "
        "go only to members with a subscriber; other members neither receive nor keep them. At "
        "most 16; the first pattern that matches counts. Only publishers need this.",
        {.own_flag = "--subscriber-topic"}),
    row("overlay.samples", &Spec::samples, Type::list, {0, kSamplesMax},
        "What this host measures and writes into its own record: `KEY=load` (per processor), "
        "`KEY=memory` (share in use), `KEY=disk:/PATH` (bytes free), `KEY=exec:PROGRAM ARGUMENTS` "
        "(the number that the program prints; no shell, double quotes group words). At most 32. "
        "Cannot be set over the API.",
        {.own_flag = "--sample", .change = kAtReload, .where = kNotOverApi}),
    row("overlay.sample_interval", &Spec::sample_interval_ms, Type::duration, {kSecond, kDay},
        "How often samples are taken.",
        {.default_words = "5s", .change = kAtReload, .where = kNotOverApi}),
    row("overlay.sample_change", &Spec::sample_change_percent, Type::integer, {0, 100},
        "In percent: a value that differs less from the value in the record is not written, "
        "because each write is sent to all members.",
        {.default_words = "5", .change = kAtReload, .where = kNotOverApi}),
    row("overlay.sample_refresh", &Spec::sample_refresh_ms, Type::duration, {kSecond, kDay},
        "After this time a value is written again, even if it has not changed.",
        {.default_words = "1m", .change = kAtReload, .where = kNotOverApi}),
    row("overlay.sample_timeout", &Spec::sample_timeout_ms, Type::duration, {10, 60'000},
        "After this time the program of a sample is stopped.",
        {.default_words = "2s", .change = kAtReload, .where = kNotOverApi}),
    row("overlay.local_delivery", &Spec::is_local_delivery, kSwitch,
        "Whether messages of a gossiperl client also reach the other gossiperl clients of this "
        "host. The original daemon does not do that.",
        {.default_words = "off", .alone = "on"}),
};

}  // namespace

std::span<const Setting> overlay_settings() {
    return kOverlaySettings;
}

}  // namespace grapevine::control
