#pragma once

#include <cstddef>

// The limits that this folder enforces. docs/reference/limits.md lists those that users
// can meet.
namespace grapevine {

/// Conditions of one query.
/// At the limit: refused.
inline constexpr std::size_t kQueryFiltersMax = 16;
/// Bytes of one condition.
/// At the limit: refused.
inline constexpr std::size_t kQueryFilterBytesMax = 256;
/// Operators that an overlay names: they are people, or the places where deployments are made.
/// At the limit: refused.
inline constexpr std::size_t kOperatorsMax = 8;
/// Samples of one overlay: each is a key of its own record, which has 64.
/// At the limit: refused.
inline constexpr std::size_t kSamplesMax = 32;
/// Runs of the simulator that a daemon plays to watchers, each on a thread of its own.
/// At the limit: refused (429).
inline constexpr std::size_t kLabRunsMax = 4;

/// Instances that one host registers in one overlay.
/// At the limit: refused, unless one has ended for good: the oldest of those makes room. For a
/// service of a file, the newest of the API does.
inline constexpr std::size_t kServicesMax = 512;
/// Bytes of one instance as it is published.
/// At the limit: refused.
inline constexpr std::size_t kServiceBytesMax = 8192;
/// Bytes of all instances of a host as they are published.
/// At the limit: refused.
inline constexpr std::size_t kServicesBytesMax = std::size_t{1024} * 1024;
/// Checks of one service.
/// At the limit: refused.
inline constexpr std::size_t kServiceChecksMax = 32;
/// Tags of one service, entries of its metadata, and its tagged addresses.
/// At the limit: refused.
inline constexpr std::size_t kServiceTagsMax = 64;
/// Bytes of a tag. An ordinary rule of Traefik has 140 to 280.
/// At the limit: refused.
inline constexpr std::size_t kServiceTagBytesMax = 4096;
/// Bytes of the name of a service, which becomes a label of DNS names.
/// At the limit: refused.
inline constexpr std::size_t kServiceNameBytesMax = 63;
/// Bytes of the id and address of an instance, and of a key of the metadata.
/// At the limit: refused.
inline constexpr std::size_t kServiceTextBytesMax = 128;
/// Bytes of an id that a client of Consul gives. It is part of a key of the shared map.
/// At the limit: refused.
inline constexpr std::size_t kServiceConsulIdBytesMax = 224;
/// Bytes of the name of a check, and of Consul's `CheckID` and `Name`.
/// At the limit: refused.
inline constexpr std::size_t kCheckNameBytesMax = 256;
/// Bytes of the `Notes` of a check of Consul, and of its `Body`.
/// At the limit: refused.
inline constexpr std::size_t kCheckNotesBytesMax = 4096;
/// Networks in `check_networks`.
/// At the limit: the configuration is refused.
inline constexpr std::size_t kCheckNetworksMax = 64;
/// Bytes of a value of the metadata.
/// At the limit: refused.
inline constexpr std::size_t kServiceValueBytesMax = 512;
/// Bytes of the target and method of a check, and of each argument of its command.
/// At the limit: refused.
inline constexpr std::size_t kCheckTextBytesMax = 1024;
/// Bytes that are kept of the output of a check.
/// At the limit: the rest is left out.
inline constexpr std::size_t kCheckOutputBytesMax = 4096;
/// Changes of a check that are remembered.
/// At the limit: the oldest is forgotten.
inline constexpr std::size_t kCheckHistoryMax = 16;
/// Bytes of the reason of a drain.
/// At the limit: refused.
inline constexpr std::size_t kDrainReasonBytesMax = 1024;
/// Instances that a service can say it needs.
/// At the limit: refused.
inline constexpr std::size_t kServiceNeedsMax = 10'000;
/// Bytes of the policy of a service or an overlay.
/// At the limit: refused.
inline constexpr std::size_t kPolicyBytesMax = 256;
/// Changes of other hosts' services and of members that wait for the lists of this host.
/// At the limit: they are dropped, and all members and services are read again.
inline constexpr std::size_t kBacklogMax = 65'536;
/// Services for which one host watches paths and remembers failovers.
/// At the limit: further ones follow their policy and what is known of the hosts, and return
/// without a calm time.
inline constexpr std::size_t kChosenServicesMax = 512;
/// The machines that are taken for off, and whose daemons one host greets in a second.
/// At the limit: the others are greeted in the next seconds.
inline constexpr std::size_t kHellosPerSecondMax = 10;
/// The path of a health check that other hosts can run, and the name that it asks a server for.
/// At the limit: the check is not published, and other hosts only probe the port.
inline constexpr std::size_t kPublishedCheckBytesMax = 512;
/// The interval and the timeout of a health check that a host runs for a silent daemon.
/// At the limit: this time is used.
inline constexpr std::uint64_t kPublishedCheckMsMax = 60'000;
/// Connections that one host opens in a second to probe the instances of other hosts.
/// At the limit: the others are asked later.
inline constexpr std::size_t kPortProbesPerSecondMax = 50;
/// Those of them that are slow probes. Each can need an entry in the table of neighbours.
/// At the limit: each port is probed less often.
inline constexpr std::size_t kSlowProbesPerSecondMax = 10;
/// Changed instances that the slow probe handles in a second, and likewise those that are due.
/// At the limit: the others wait for the next second.
inline constexpr std::size_t kSlowInstancesPerTickMax = 200;
/// Ports of a service's former instances of which a host remembers that it has reached them.
/// At the limit: the oldest is forgotten. If it returns and is blocked, that is only a warning.
inline constexpr std::size_t kFormerPortsMax = 64;
/// Instances of this host about whose listeners the kernel is asked in a second.
/// At the limit: the others wait for the next second.
inline constexpr std::size_t kListenerLooksPerTickMax = 16;
/// Zones whose distance one host remembers, for the policy `near`.
/// At the limit: the farthest is forgotten, and comes after all others.
inline constexpr std::size_t kOrderedZonesMax = 256;
/// Bytes of a check's output that other hosts get as the reason of a problem.
/// At the limit: it is cut; `grapevine service show` fetches the rest.
inline constexpr std::size_t kNoteTextBytesMax = 200;
/// Conditions of one host that other hosts see.
/// At the limit: the last one says how many more there are.
inline constexpr std::size_t kBulletinConditionsMax = 12;
/// Dead members and crashed instances that are dismissed on one host, and have not returned or
/// expired.
/// At the limit: the first one is a problem again.
inline constexpr std::size_t kDismissalsMax = 256;
/// Names or patterns in one request to retire.
/// At the limit: the request is refused.
inline constexpr std::size_t kRetirePatternsMax = 1000;
/// Services without instances whose names a host keeps for some minutes, to notice their readers.
/// At the limit: further ones are missed only if they have needs.
inline constexpr std::size_t kVanishedServicesMax = 4096;
/// Problems in one answer, and drains, and problems and services that have metrics of their own.
/// At the limit: the least important ones are only counted.
inline constexpr std::size_t kProblemsMax = 200;
/// Services and partitions that are listed and exported as critical at once.
/// At the limit: those that became so last are left out.
inline constexpr std::size_t kAlertsMax = 1000;
/// Combinations of a service and tags whose lookups a host watches.
/// At the limit: it does not report that further ones get no instance.
inline constexpr std::size_t kQuestionsWatchedMax = 4096;
/// Tags in one such combination, and the bytes of each.
/// At the limit: the lookup counts as one without tags.
inline constexpr std::size_t kWatchedTagsMax = 4;
inline constexpr std::size_t kWatchedTagBytesMax = 63;
/// Services of which one host publishes that its callers get no instance.
/// At the limit: further ones page only from that host's own metrics.
inline constexpr std::size_t kTestimoniesMax = 32;
/// Services in the files of renderers, counted for each renderer of a host.
/// At the limit: one of a renderer that has ended is forgotten, or else the new one is not watched.
inline constexpr std::size_t kRenderedListsMax = 512;
/// Instances that are remembered of each of these.
/// At the limit: the file counts as outdated when the first so many have gone.
inline constexpr std::size_t kRenderedInstancesMax = 256;
/// Drains with an end that one host publishes for programs that have ended meanwhile.
/// At the limit: the services of further ones are missed during their maintenance.
inline constexpr std::size_t kEndedInMaintenanceMax = 64;
/// The length of a maintenance, in milliseconds: 30 days.
/// At the limit: refused.
inline constexpr std::uint64_t kMaintenanceMsMax = 2'592'000'000;
/// Members or instances that one problem names, and its consequences.
/// At the limit: the newest ones are only counted.
inline constexpr std::size_t kProblemDetailsMax = 20;
/// Bytes of the history of one overlay, in memory and on the disk.
/// At the limit: the host or service with the most entries loses its oldest.
inline constexpr std::size_t kHistoryBytesMax = std::size_t{4} * 1024 * 1024;
/// Separate ranges of the log whose events wait for the application of one subscription.
/// At the limit: the last range grows, so its count can be too high while it is being read.
inline constexpr std::size_t kUnreadRangesMax = 1024;
/// Values in the history of one key.
/// At the limit: its oldest is removed.
inline constexpr std::size_t kKeyVersionsMax = 10;
/// Bytes of a value in the history of a key.
/// At the limit: the beginning is kept, and marked as cut.
inline constexpr std::size_t kKeyVersionBytesMax = 4096;
/// Bytes of the histories of all keys of one overlay, in memory and on the disk.
/// At the limit: deleted keys go first, then the old values of other keys, and then whole keys.
inline constexpr std::size_t kKeyHistoryBytesMax = std::size_t{8} * 1024 * 1024;
/// Prefixes in `history_prefixes`.
/// At the limit: the configuration is refused.
inline constexpr std::size_t kHistoryPrefixesMax = 64;
/// Entries of the history in one answer.
/// At the limit: the answer says that it is cut.
inline constexpr std::size_t kHistoryPageMax = 10'000;
/// Earlier processes that are remembered of an instance that several have registered.
/// At the limit: the oldest is forgotten.
inline constexpr std::size_t kServiceProcessesMax = 64;

/// Names of the services that a host publishes as read there.
/// At the limit: the host counts as a reader of all services.
inline constexpr std::size_t kReadNamesMax = 128;
/// Readers without a connection that a daemon remembers in one overlay, such as DNS for one name.
/// At the limit: further ones count as one poller of all services.
inline constexpr std::size_t kPassingReadersMax = 4096;
/// Different readers of a service that one host names.
/// At the limit: those that have confirmed are left out first.
inline constexpr std::size_t kReadersNamedMax = 64;
/// Milliseconds that one request waits for the readers of a service.
/// At the limit: refused.
inline constexpr std::size_t kReaderWaitMsMax = 120'000;
/// Requests that wait for readers, in one overlay of a daemon.
/// At the limit: refused (429).
inline constexpr std::size_t kSurveysMax = 1024;
/// Questions of other hosts that wait for the readers of this one.
/// At the limit: the answer is that this host has not confirmed.
inline constexpr std::size_t kInquiriesMax = 1024;
/// Hosts that a drain asks through another host in one round.
/// At the limit: the others are asked in later rounds.
inline constexpr std::size_t kRelayedHostsMax = 16;
/// Inquiries that one host passes on at the same time.
/// At the limit: further ones get an empty answer, and are repeated.
inline constexpr std::size_t kRelaysMax = 8;
/// Hosts, patterns or prefixes in one order about admission.
/// At the limit: refused.
inline constexpr std::size_t kOrderItemsMax = 1024;
/// Rulings in one request. Their signatures hold up the overlay for two milliseconds.
/// At the limit: refused; the commands send several requests.
inline constexpr std::size_t kRulingsPerRequestMax = 16;

}  // namespace grapevine
