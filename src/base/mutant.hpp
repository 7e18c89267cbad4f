#pragma once

#include <array>
#include <cstdint>
#include <string_view>

namespace grapevine {

/// Planted bugs. They show that every property that the simulator checks can fail. They exist only
/// in the build with GRAPEVINE_MUTANTS, where one at a time is active; in every other build
/// `GV_MUTANT(name)` is the constant false and produces no code.
enum class Mutant : std::uint8_t {
    none,
    skip_reset_rule,           ///< State: take a delta above collected tombstones without a reset.
    skip_scuttlebutt_item,     ///< State: leave an item out of a delta and go on with the next.
    forget_collection,         ///< State: collect tombstones and do not report up to where.
    skip_record_persist,       ///< State: our own record is not written to disk.
    no_refutation,             ///< Membership: do not answer an accusation of ourselves.
    refute_with_equal,         ///< Membership: refute without raising the incarnation.
    accuse_the_next_life,      ///< Membership: a missed probe is held against a later incarnation.
    no_suspicion,              ///< Membership: a missed probe is a death.
    never_declare_dead,        ///< Membership: a suspicion never ends.
    merge_older_death,         ///< Membership: believe deaths of earlier lives.
    death_is_leaving,          ///< Membership: a member declared dead counts as left.
    forget_the_floor,          ///< Membership: accept old news of forgotten members.
    skip_incarnation_persist,  ///< Overlay: a raised incarnation is not written to disk.
    use_before_all_hold,       ///< Overlay: rotate to a key that some members do not hold yet.
    reuse_counter,             ///< Overlay: now and then the same nonce seals twice.
    accept_replays,            ///< Crypto: every counter is new.
    answer_more_than_asked,    ///< Overlay: challenges longer than their requests.
    deliver_out_of_order,      ///< Events: do not wait for what is missing.
    deliver_twice,             ///< Events: now and then the same event again.
    collect_by_time,           ///< Shared state: never look at dormant tombstones.
    reset_after_absence,       ///< Shared state: drop our copy by the dates of the floor.
    return_in_silence,         ///< Shared state: report no cell from before the horizon.
    silent_gap,                ///< Events: skip lost events without reporting a gap.
    no_repair,                 ///< Events: never request missing events.
    mix_up_payloads,           ///< Events: now and then the payload of another event.
    send_no_age,               ///< Events: a repaired event looks new.
    overstate_age,             ///< Events: a repaired event looks older than it is.
    forget_known_end,          ///< Events: ignore where a stream has ended.
    forget_open_stream,        ///< Events: do not store that a stream has begun.
    end_never_known,           ///< Events: a clean stop does not store its last sequence.
    repeat_after_restart,      ///< Readers: deliver the events that the cursor has passed.
    cut_run_late,              ///< Runs: datagrams carry the next event of a run instead.
    feed_whole_run,        ///< Feeds: the source sends a run from its start, under a later number.
    feed_never_stalls,     ///< Feeds: a receiver waits for a silent connection for ever.
    feed_never_yields,     ///< Feeds: a slow feed keeps its stream.
    feed_returns_at_once,  ///< Feeds: no backoff follows a feed that has yielded.
    overtake_old_epoch,    ///< Events: a new epoch waits only briefly, although the old advances.
    feed_keeps_runs,       ///< Feeds: live runs are neither forwarded nor announced.
    keep_every_link,       ///< Tree: never report unneeded copies to their sender.
    graft_nobody,          ///< Tree: request missing events, but leave the tree broken.
    try_as_no_canary,      ///< Roll-outs: all members apply the canaries' settings.
    trust_the_setting,     ///< Roll-outs: a canary does not check its health.
    prove_at_once,         ///< Roll-outs: go on before the canaries had their time.
    trust_own_clock,       ///< Clocks: never ask other members for the time.
    keep_dates_ahead,      ///< Shared state: cells that are dated ahead keep their date.
    no_outside_vote,       ///< Zones: do not probe the suspects of other zones.
    ignore_the_census,     ///< Summaries: exchange and accept rows of any zone.
    keep_dead_zones,       ///< Summaries: a zone without members stays until its row is old.
    renew_changed_rows,    ///< Summaries: take the time of a changed row, but not its values.
    trust_every_run,       ///< Estimates: give a value although members or amounts were lost.
    dead_own_keys,         ///< Owners: dead members take part.
    constant_fingerprint,  ///< Owners: different members give the same fingerprint.
    never_republish,       ///< Services: write only what has changed on this host.
    keep_old_members,      ///< Services: keep the members of before a restart of the overlay.
    drop_early_statuses,   ///< Services: drop statuses that arrive before their instances.
    store_keeps_replaced,  ///< Services: a file does not replace the stored registration.
    answer_after_leave,    ///< Services: keep answering after the overlay has ended.
    forget_hosts,          ///< Services: store nothing about other hosts.
    grace_for_witnesses,   ///< Services: a restart counts only where its farewell was seen.
    restart_ttl,           ///< Services: a time-to-live starts again with the daemon.
    hear_any_sender,       ///< Admission: accept data from every holder of the overlay's key.
    send_unpaired,         ///< Admission: seal first datagrams with the overlay's key.
    believe_any_record,    ///< Admission: accept the records that members pass on.
    count_any_voter,       ///< Admission: take the key of a voter from its own packet.
    copy_for_anybody,      ///< Admission: the overlay's key opens a copy of the map.
    list_any_service,      ///< Admission: hide no entry from the catalogue.
    forget_rulings,        ///< Admission: a restart loses the rulings.
    forget_uses,           ///< Admission: a restart loses the uses of tickets.
    void_before_grants,    ///< Admission: void passes before their hosts are confirmed.
    forget_passes,         ///< Admission: forget the valid pass of a host that is away.
    copy_keeps_identity,   ///< Admission: of two twins, the one that started first keeps it.
    finish_lacked_job,     ///< Groups: a holder counts a job that it lacks as finished.
    inherit_at_once,       ///< Groups: take the jobs of a host as soon as it is gone.
    begin_unsynced,        ///< Groups: a new owner begins jobs without asking the others.
    keep_jobs_at_stop,     ///< Groups: a clean stop hands nothing over.
    accept_before_commit,  ///< Groups: a publisher does not wait for the disk.
    ignore_failed_commit,  ///< Groups: the jobs of a failed commit count as stored.
    accept_without_standby,   ///< Groups: an ephemeral publisher waits for no other disk.
    free_unstored_job,        ///< Groups: full memory frees jobs that wait for the disk.
    stop_without_state,       ///< Groups: a clean stop does not store which jobs are finished.
    never_wake_parked,        ///< Groups: a success does not end the rest of parked jobs.
    ignore_finished_streams,  ///< Groups: a returning host does not ask the shared map.
    old_reforward,            ///< Old protocol: pass messages of one daemon on to the others.
    old_ask_for_events,       ///< Old protocol: subscribe to member events at other daemons.
    old_forget_ids,           ///< Old protocol: every copy of a message is a new message.
    old_believe_hearsay,      ///< Old protocol: read the times of others on the sender's clock.
    old_ask_nobody,           ///< Old protocol: do not probe silent members.
    old_serve_the_gone,       ///< Old protocol: keep sending to removed members.
    old_answer_any_flood,     ///< Old protocol: no rate limit per host.
    count_,
};

#ifdef GRAPEVINE_MUTANTS
inline Mutant active_mutant = Mutant::none;
#define GV_MUTANT(name) (::grapevine::active_mutant == ::grapevine::Mutant::name)
#else
#define GV_MUTANT(name) false
#endif

}  // namespace grapevine
