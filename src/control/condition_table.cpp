#include <cstddef>

#include "control/conditions.hpp"

namespace grapevine::control {
namespace {

constexpr ConditionRule kConditionRules[] = {
    {ConditionKind::address_missing, "address_missing", Severity::warning, ConditionScope::overlay,
     "the interface, network or name in `bind` or `advertise` has no address any more",
     "bring the interface up, or correct the setting"},
    {ConditionKind::address_unreachable, "address_unreachable", Severity::warning,
     ConditionScope::overlay,
     "a host answers from an address that it does not announce, as behind a NAT, and its instances "
     "cannot be reached at the announced one",
     "set `advertise` on that host to an address that the others reach, and forward its ports"},
    {ConditionKind::admission_pending, "admission_pending", Severity::warning,
     ConditionScope::overlay,
     "admission is in the mode `report`, and `enforce` would refuse this member",
     "run `grapevine admit`; `grapevine admission` lists all such members",
     ConditionAudience::this_host},
    {ConditionKind::alone, "alone", Severity::warning, ConditionScope::overlay,
     "the overlay has seeds or multicast, and for 10 seconds no other member",
     "compare seeds, keys and firewall; the text says what each seed did",
     ConditionAudience::this_host},
    {ConditionKind::bridge_missing, "bridge_missing", Severity::warning, ConditionScope::overlay,
     "the gossiperl overlay that `replaces` names does not exist on this host",
     "correct the name, run the script that creates the overlay, or delete `replaces` "
     "after the migration"},
    {ConditionKind::clock_differs, "clock_differs", Severity::warning, ConditionScope::overlay,
     "the clock of another member is more than 10 seconds away from the time here",
     "set the one that is wrong, and keep it right with a time server"},
    {ConditionKind::clock_wrong, "clock_wrong", Severity::warning, ConditionScope::overlay,
     "the clock of this host is off by more than 10 seconds; the daemon uses the time of "
     "the others",
     "set it, and keep it right with a time server"},
    {ConditionKind::decisions_refused, "decisions_refused", Severity::warning,
     ConditionScope::overlay,
     "other members obey a decision whose signer is not an operator on this host",
     "name the present operators on this host"},
    {ConditionKind::decisions_unadopted, "decisions_unadopted", Severity::warning,
     ConditionScope::overlay,
     "this daemon obeys a decision that no present operator has signed, so new members "
     "refuse it",
     "run `grapevine operator adopt` on this host"},
    {ConditionKind::disk_failing, "disk_failing", Severity::error, ConditionScope::daemon,
     "the last write failed, or the disk does not answer",
     "free some space, or look for errors of the disk in the kernel's log"},
    {ConditionKind::events_flooding, "events_flooding", Severity::warning, ConditionScope::overlay,
     "the events of the named member fill the retention, and are removed within 30 "
     "seconds; it ends 30 seconds after the last such removal",
     "publish less on that host, or raise `retention_bytes`"},
    {ConditionKind::events_held_up, "events_held_up", Severity::warning, ConditionScope::overlay,
     "publishers on this host have waited for the named member for 20 seconds; it ends 5 seconds "
     "after the last wait",
     "check the link and the load of that member; if it needs no such events, name their topics "
     "in `subscriber_topics`, which gives up their replay"},
    {ConditionKind::events_lost, "events_lost", Severity::warning, ConditionScope::overlay,
     "in the last seven minutes this host has given up events that no member could send any more; "
     "those that are lost with a restart, and those of `subscriber_topics`, do not count",
     "check the link and the load of this host; raise `retention_bytes` or `retention_age`"},
    {ConditionKind::eviction_unconfirmed, "eviction_unconfirmed", Severity::error,
     ConditionScope::overlay,
     "a renderer has not confirmed that its files have dropped an evicted host",
     "start or repair the renderer; if it is no longer used, this ends after a day"},
    {ConditionKind::group_backlog, "group_backlog", Severity::error, ConditionScope::overlay,
     "this host's unfinished jobs of a group fill half of their room, or its publishers are "
     "refused",
     "start more workers, free disk space, or raise `backlog_bytes`"},
    {ConditionKind::group_dropping, "group_dropping", Severity::error, ConditionScope::overlay,
     "in the last seven minutes a full group has not taken an event of this host, because it has "
     "no worker and is not established",
     "start a worker, or run `grapevine retire --group`"},
    {ConditionKind::group_impaired, "group_impaired", Severity::warning, ConditionScope::overlay,
     "this host cannot store or read the jobs of a group, or is ephemeral and has no second host "
     "for them, or the topics are in `subscriber_topics`",
     "repair the disk, start a lasting host, or remove the topics from the setting"},
    {ConditionKind::group_job_failing, "group_job_failing", Severity::error,
     ConditionScope::overlay,
     "five jobs of a group have failed and none has succeeded for two minutes, or no more jobs can "
     "be parked; a warning if jobs are parked, or after one minute",
     "repair the cause that `grapevine jobs` shows, or delete the jobs"},
    {ConditionKind::group_job_slow, "group_job_slow", Severity::warning, ConditionScope::overlay,
     "a worker on this host has had a job for an hour, or for 30 seconds after its timeout",
     "restart the worker, or give it a timeout"},
    {ConditionKind::group_without_workers, "group_without_workers", Severity::error,
     ConditionScope::overlay, "jobs wait, and their group has had no worker for two minutes",
     "start a worker, or run `grapevine retire --group`"},
    {ConditionKind::history_crowded, "history_crowded", Severity::warning, ConditionScope::overlay,
     "this host, or the service in the subject, loses entries of the full history, and has"
     " added ten here in the last two minutes",
     "stop the loop that `grapevine history` shows, or let the program keep its id"},
    {ConditionKind::host_check_failing, "host_check_failing", Severity::warning,
     ConditionScope::overlay, "a check of this host is critical, and so are all its instances",
     "repair what the check tests, or remove the check"},
    {ConditionKind::host_in_maintenance, "host_in_maintenance", Severity::warning,
     ConditionScope::overlay, "an operator has taken all services of this host out",
     "run `grapevine service restore` when the work is done", ConditionAudience::nobody},
    {ConditionKind::host_refused, "host_refused", Severity::warning, ConditionScope::overlay,
     "a host with an invitation of an operator keeps asking to join, and is refused",
     "give it a valid invitation, run `grapevine admit ID`, or switch it off"},
    {ConditionKind::identity_cloned, "identity_cloned", Severity::warning, ConditionScope::overlay,
     "in the last hour two daemons ran from copies of one state folder; the subject is the"
     " member's name, if this host is neither",
     "empty that folder in your image, and replace the tokens of the copy"},
    {ConditionKind::invitation_unsponsored, "invitation_unsponsored", Severity::warning,
     ConditionScope::overlay,
     "no sponsor of an open invitation for several hosts has run for ten minutes, so it admits "
     "nobody",
     "start a sponsor; or make a new invitation, and withdraw this one"},
    {ConditionKind::join_refused, "join_refused", Severity::warning, ConditionScope::overlay,
     "in the last 45 seconds a host tried to join with another key, overlay name or cipher",
     "if it belongs here, give it a new invitation with `grapevine invite`; otherwise "
     "remove this host from its seeds"},
    {ConditionKind::key_missing, "key_missing", Severity::error, ConditionScope::overlay,
     "the state folder has lost the key of the last rotation, and rotations have removed "
     "all configured keys",
     "join again with a new invitation"},
    {ConditionKind::key_overruled, "key_overruled", Severity::warning, ConditionScope::overlay,
     "the first configured key is new to the overlay, and does not encrypt because a "
     "rotation has chosen another",
     "rotate to it with `--key`, or take it out of the configuration"},
    {ConditionKind::keys_damaged, "keys_damaged", Severity::error, ConditionScope::overlay,
     "keys of the key-value store are damaged on this disk, and no other host has sent them",
     "check the disk; load a dump, or write or delete each"},
    {ConditionKind::keys_returned, "keys_returned", Severity::warning, ConditionScope::overlay,
     "old keys of the key-value store have arrived that may have been deleted",
     "delete each, or write it again to keep it"},
    {ConditionKind::listener_waiting, "listener_waiting", Severity::warning, ConditionScope::daemon,
     "this host has none of the addresses of `dns.bind`, `consul.bind` or `xds.bind`; or another "
     "program has the port of `grapevine dns enable`",
     "bring the interface up, or correct the setting and restart the daemon"},
    {ConditionKind::map_behind, "map_behind", Severity::error, ConditionScope::overlay,
     "this host has asked for missing services or keys for 10 seconds, and they do not arrive",
     "let the network carry packets of 1,280 bytes, or their fragments"},
    {ConditionKind::map_full, "map_full", Severity::error, ConditionScope::overlay,
     "in the last 45 seconds a change of another host was dropped because the key-value store "
     "is full",
     "delete keys, or wipe a prefix"},
    {ConditionKind::member_flapping, "member_flapping", Severity::warning, ConditionScope::overlay,
     "a member has died three times within five minutes, and its return is not believed "
     "yet; the subject is its name",
     "check its link and its load; a restart of its daemon ends the wait",
     // Every host sees it by itself, and all of them would tell all others.
     ConditionAudience::this_host},
    {ConditionKind::members_missing, "members_missing", Severity::warning, ConditionScope::overlay,
     "fewer members than `wait_for` asks for have been there since the start",
     "start the other hosts and check the seeds, or lower `wait_for`"},
    {ConditionKind::name_shared, "name_shared", Severity::warning, ConditionScope::overlay,
     "for 10 seconds another living host has had the name of this one, so DNS and Consul's"
     " API know both only as `NAME-ID`",
     "give one of them another `name`, and restart its daemon"},
    {ConditionKind::never_joined, "never_joined", Severity::warning, ConditionScope::overlay,
     "this daemon has never met another member, although a seed is another host; a name that does "
     "not exist counts as none. It is shown with "
     "`alone`, but `/v1/overlays/OVERLAY/ready` answers 503 from the start, as does "
     "`/v1/ready?without=never_joined` while no other overlay is ready",
     "follow the cure of `alone`; after a rotation, give this daemon the new key",
     ConditionAudience::nobody},
    {ConditionKind::not_admitted, "not_admitted", Severity::error, ConditionScope::overlay,
     "the other members refuse this host: it was evicted, or has no valid invitation",
     "join with a new invitation, or run `grapevine admit` on a member",
     ConditionAudience::this_host},
    {ConditionKind::operators_missing, "operators_missing", Severity::warning,
     ConditionScope::overlay,
     "admission is enforced, and the configuration names no operator; the daemon trusts the one "
     "who has enforced it",
     "put the line `operators` back, and reload"},
    {ConditionKind::overlay_ambiguous, "overlay_ambiguous", Severity::error, ConditionScope::daemon,
     "DNS, xDS or Consul's API has no overlay: the daemon began with several, or its first was "
     "removed",
     "name one in `dns.overlay`, `xds.overlay` or `consul.overlay`, and restart the daemon"},
    {ConditionKind::overlay_failed, "overlay_failed", Severity::error, ConditionScope::overlay,
     "the overlay could not be started; the text says why",
     "remove the obstacle that the text names; the daemon tries again",
     ConditionAudience::this_host},
    {ConditionKind::overlay_stopped, "overlay_stopped", Severity::error, ConditionScope::overlay,
     "only in the list of problems: this daemon has left the overlay, and knows nothing of"
     " its hosts",
     "run `grapevine rejoin` to return, or delete the overlay with `grapevine overlay remove`",
     ConditionAudience::this_host},
    {ConditionKind::policy_disputed, "policy_disputed", Severity::warning, ConditionScope::overlay,
     "for 10 minutes an instance of this host has named a policy that another available "
     "instance of the service does not name",
     "register all instances with the same policy, or give this one another service name"},
    {ConditionKind::policy_unmatched, "policy_unmatched", Severity::error, ConditionScope::overlay,
     "a service is looked up here, and none of its instances fits the order of its policy",
     "compare the zones and tags of the policy with `grapevine service show NAME`, and "
     "correct them"},
    {ConditionKind::port_unreachable, "port_unreachable", Severity::warning,
     ConditionScope::overlay,
     "programs on this host read the service, and for 30 seconds this host has not reached the TCP "
     "port of an instance that its own daemon reports as working",
     "open the port in the firewall; on a host that need not reach it, set `slow_probe` to `off`"},
    {ConditionKind::prefix_too_large, "prefix_too_large", Severity::warning,
     ConditionScope::overlay,
     "a program on this host follows a prefix with more than 10,000 keys or 4 MiB, so it gets no "
     "changes",
     "delete keys, or let the program follow a longer prefix"},
    {ConditionKind::register_crowded, "register_crowded", Severity::warning,
     ConditionScope::overlay,
     "the register of hosts is three quarters full; when it is full, no invitation admits a host",
     "withdraw old invitations, which `grapevine admission` lists"},
    {ConditionKind::reload_failed, "reload_failed", Severity::error, ConditionScope::daemon,
     "the last reload was refused, as a whole or for an overlay or the TLS certificate",
     "correct what the text names, and run `grapevine reload`"},
    {ConditionKind::renderer_behind, "renderer_behind", Severity::warning, ConditionScope::overlay,
     "a renderer has been disconnected for 30 seconds, and has missed the removal of an instance "
     "of the named service",
     "start the renderer; if it is no longer used, dismiss the problem on its host"},
    {ConditionKind::reserve_in_use, "reserve_in_use", Severity::warning, ConditionScope::overlay,
     "requests go to instances whose daemon is silent",
     "repair those daemons or their gossip; `grapevine service show NAME` names the hosts"},
    {ConditionKind::seeds_command_failing, "seeds_command_failing", Severity::warning,
     ConditionScope::overlay,
     "the last run of `seeds_command` has failed; the text has the end of its standard "
     "error, and the last good seeds stay",
     "run it as the daemon's user, and repair it; the last good seeds stay"},
    {ConditionKind::service_damaged, "service_damaged", Severity::error, ConditionScope::overlay,
     "what was stored about a service cannot be read or exceeds the limits, so it is not "
     "registered",
     "register it again; then deregister it if it is no longer needed"},
    {ConditionKind::service_failing, "service_failing", Severity::warning, ConditionScope::overlay,
     "a service of this host is critical or flapping",
     "`grapevine service check ID` shows the output of its checks; repair the service or "
     "the check",
     ConditionAudience::nobody},
    {ConditionKind::service_file_failing, "service_file_failing", Severity::error,
     ConditionScope::daemon,
     "a service file is left out, or keeps its previous definition; the subject is its "
     "name",
     "correct the file, test it with `grapevine agent --check`, and reload"},
    {ConditionKind::service_forbidden, "service_forbidden", Severity::warning,
     ConditionScope::overlay,
     "the role of this host may not publish a service that is registered here",
     "widen the role, give the host another one, or deregister the service"},
    {ConditionKind::service_on_loopback, "service_on_loopback", Severity::warning,
     ConditionScope::overlay,
     "a service of this host has a loopback address, and a living member has an address "
     "that is not one of this machine; or its program listens only on loopback, and callers get "
     "another address",
     "register it without an address, set `advertise` to an address that they reach, and let the "
     "program listen there"},
    {ConditionKind::services_unpublished, "services_unpublished", Severity::error,
     ConditionScope::overlay,
     "the key-value store does not take the services of this host, so others see them as they "
     "were",
     "follow the cure in the text; if the store is full, delete keys"},
    {ConditionKind::settings_differ, "settings_differ", Severity::warning, ConditionScope::overlay,
     "for 20 seconds, a setting that must be equal on all members has had another value on this "
     "host",
     "compare `grapevine info` on two hosts, and set it for all with `grapevine config propose`"},
    {ConditionKind::state_restored, "state_restored", Severity::warning, ConditionScope::overlay,
     "in the last hour this daemon learned that its state folder is an old copy",
     "set record keys and register services again that came after the copy"},
    {ConditionKind::subscriber_losing, "subscriber_losing", Severity::warning,
     ConditionScope::overlay,
     "in the last seven minutes a program on this host has read so slowly that events of its "
     "topics were dropped",
     "`grapevine clients` on this host names it; repair it, or raise `retention_bytes`"},
    {ConditionKind::subscriber_stuck, "subscriber_stuck", Severity::warning,
     ConditionScope::overlay,
     "a program on this host has read events before, and has taken none for two minutes although "
     "some wait; only the libraries for Python, Node, Go and Java report that",
     "find it with `grapevine clients`, and restart it"},
    {ConditionKind::wipe_ahead, "wipe_ahead", Severity::error, ConditionScope::overlay,
     "a wipe of the key-value store is dated more than a minute ahead, so its keys cannot be "
     "written",
     "set the clocks right, and repeat the wipe"},
    {ConditionKind::writes_refused, "writes_refused", Severity::error, ConditionScope::overlay,
     "writes of another member, and with them its services, are dated more than a minute "
     "ahead",
     "set the clocks right"},
    {ConditionKind::xds_instance_unfit, "xds_instance_unfit", Severity::warning,
     ConditionScope::daemon, "gRPC clients cannot use an instance as it is registered",
     "correct the registration that the text names"},
    {ConditionKind::xds_limit_reached, "xds_limit_reached", Severity::error, ConditionScope::daemon,
     "gRPC clients have met a limit of `names`, `streams` or `connections`",
     "use fewer names; or raise `xds.connections_max` and the limit of open files"},
    {ConditionKind::xds_name_unresolved, "xds_name_unresolved", Severity::warning,
     ConditionScope::daemon,
     "a gRPC client asks for a name that leads to no service; the subject is the name",
     "correct the target of the client, or register the service"},
    {ConditionKind::xds_update_rejected, "xds_update_rejected", Severity::error,
     ConditionScope::daemon, "a gRPC client has rejected an update; the text has its reason",
     "correct what its text names, or upgrade its gRPC library"},
    {ConditionKind::template_held, "template_held", Severity::warning, ConditionScope::client,
     "a list is empty and keeps its last entries; or it is outside its `minimum` or `maximum`, so "
     "the old file stays",
     "restore the instances, or change the bound"},
    {ConditionKind::template_failing, "template_failing", Severity::error, ConditionScope::client,
     "a file cannot be rendered or written, or its check or reload fails",
     "correct the template, the permissions or the command that the text names"},
    {ConditionKind::handler_held, "handler_held", Severity::warning, ConditionScope::client,
     "a handler's list is outside its bounds, or its input cannot be read",
     "restore the instances or change the bound; otherwise follow the cure in the text"},
    {ConditionKind::handler_failing, "handler_failing", Severity::error, ConditionScope::client,
     "the last run of a handler failed",
     "read its output in the renderer's log, and repair the command"},
    {ConditionKind::program_failing, "program_failing", Severity::error, ConditionScope::client,
     "the program of `--exec` has ended, and is started again",
     "read its output, and check the files that it reads"},
    {ConditionKind::turn_blocked, "turn_blocked", Severity::warning, ConditionScope::client,
     "a service has not become healthy after this host's change, so other hosts keep their"
     " old files",
     "repair the service, or stop the renderer of this host"},
    {ConditionKind::render_loop, "render_loop", Severity::warning, ConditionScope::client,
     "a template or handler keeps causing its own next run",
     "keep its command from writing the keys or records that it reads"},
    {ConditionKind::render_waiting, "render_waiting", Severity::warning, ConditionScope::client,
     "the renderer gets no view from its daemon",
     "check with `grapevine info` that the overlay runs, and that the renderer's token may"
     " read it"},
    {ConditionKind::render_file_failing, "render_file_failing", Severity::error,
     ConditionScope::client, "a file of the renderer's configuration cannot be used",
     "correct the file, test it with `grapevine render --check`, and reload the renderer"},
    {ConditionKind::template_incomplete, "template_incomplete", Severity::warning,
     ConditionScope::client, "a file leaves out instances",
     "correct the registrations that the text names, or the template"},
    {ConditionKind::container_failing, "container_failing", Severity::error, ConditionScope::client,
     "a container has crashed, has a bad label or an unreachable port, its id is taken, "
     "the engine does not describe it, or the daemon refuses it",
     "after a crash, read its log, and start or remove it. Otherwise correct the label "
     "that the text names, and create the container again; `grapevine containers "
     "--dry-run` checks the labels"},
    {ConditionKind::container_engine_failing, "container_engine_failing", Severity::error,
     ConditionScope::client,
     "`grapevine containers` is not running, or cannot follow Docker or Podman",
     "start both, or name the engine's socket with `--engine`"},
};

constexpr bool has_each_kind_in_order() {
    std::size_t index = 0;
    for (const ConditionRule& rule : kConditionRules) {
        if (static_cast<std::size_t>(rule.kind) != index++) return false;
    }
    return index == static_cast<std::size_t>(ConditionKind::unknown);
}
static_assert(has_each_kind_in_order());

}  // namespace

std::span<const ConditionRule> condition_table() {
    return kConditionRules;
}

}  // namespace grapevine::control
