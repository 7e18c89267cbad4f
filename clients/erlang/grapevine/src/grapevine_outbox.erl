%% @private
%% The unsent events and the failures of a publisher, as a value.
-module(grapevine_outbox).

-export([new/0, add/2, take/1, discard/1, added_count/1, add_failure/2, take_failures/1]).
-export_type([outbox/0]).

% At the limit, the caller waits.
-define(BYTES_MAX, (1 bsl 20)).
% At these limits of the daemon, the next batch begins.
-define(BATCH_BYTES_MAX, (128 bsl 10)).
-define(BATCH_EVENTS_MAX, 1024).
% At the limit, the last range grows, and its outcome is unknown.
-define(FAILURES_MAX, 1024).

-record(outbox, {
    % Both lists have the newest first.
    batches = [] :: [{Count :: pos_integer(), Entries :: binary()}],
    failures = [] :: [grapevine_publisher:failure()],
    bytes = 0 :: non_neg_integer(),
    added_count = 0 :: non_neg_integer()
}).
-opaque outbox() :: #outbox{}.

-spec new() -> outbox().
new() -> #outbox{}.

-spec add(binary(), outbox()) -> {ok, outbox()} | full.
add(Entry, #outbox{bytes = Bytes}) when Bytes > 0, Bytes + byte_size(Entry) > ?BYTES_MAX -> full;
add(Entry, #outbox{batches = Batches, bytes = Bytes, added_count = Count} = Outbox) ->
    {ok, Outbox#outbox{
        batches = append(Entry, Batches), bytes = Bytes + byte_size(Entry), added_count = Count + 1
    }}.

append(Entry, [{Count, Entries} | Older]) when
    Count < ?BATCH_EVENTS_MAX, byte_size(Entries) + byte_size(Entry) =< ?BATCH_BYTES_MAX
->
    [{Count + 1, <<Entries/binary, Entry/binary>>} | Older];
append(Entry, Batches) -> [{1, Entry} | Batches].

-spec take(outbox()) -> {Count :: pos_integer(), Entries :: binary(), outbox()} | empty.
take(#outbox{batches = []}) -> empty;
take(#outbox{batches = Batches, bytes = Bytes} = Outbox) ->
    {Count, Entries} = lists:last(Batches),
    Rest = Outbox#outbox{batches = lists:droplast(Batches), bytes = Bytes - byte_size(Entries)},
    {Count, Entries, Rest}.

-spec discard(outbox()) -> outbox().
discard(Outbox) -> Outbox#outbox{batches = [], bytes = 0}.

-spec added_count(outbox()) -> non_neg_integer().
added_count(#outbox{added_count = Count}) -> Count.

-spec add_failure(grapevine_publisher:failure(), outbox()) -> outbox().
add_failure(Failure, #outbox{failures = Failures} = Outbox) ->
    Outbox#outbox{failures = merge(Failure, Failures)}.

merge(New, []) -> [New];
merge(#{first := First, last := Last} = New, [Old | Older] = All) ->
    case map_get(last, Old) + 1 =:= First andalso kind(Old) =:= kind(New) of
        true -> [Old#{last := Last} | Older];
        false when length(All) < ?FAILURES_MAX -> [New | All];
        false ->
            Why = #{message => <<"too many failures to list; flush more often">>, was_sent => true},
            [Old#{last := Last, error := {unavailable, Why}, was_sent := true} | Older]
    end.

kind(#{error := {_, #{} = Details}}) -> maps:with([status, field, was_sent], Details);
kind(#{error := Error, was_sent := WasSent}) -> {Error, WasSent}.

-spec take_failures(outbox()) -> {[grapevine_publisher:failure()], outbox()}.
take_failures(#outbox{failures = All} = Outbox) ->
    {lists:reverse(All), Outbox#outbox{failures = []}}.
