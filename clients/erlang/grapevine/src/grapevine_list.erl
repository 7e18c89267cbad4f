%% @private
%% The instances that equal lookups share. The client's process writes them into its table, and
%% callers read them there, so a pick needs no message. What callers change is in atomics.
%%
%% The rows are `{LookupName, {ok, ListName} | {error, _}}', `{ListName, list_row()}', and
%% `{{ListName, Key}, Instance}'. So a pick copies only the instance that it returns.
-module(grapevine_list).

-export([new/4, take/3, keep_seeds/3, delete/1]).
-export([new_stream/1, ended_stream/0, heard/1, end_stream/1]).
-export([read/1, use/1, is_stale/1, instances/2, instance/2, owner/2]).
-export_type([list_row/0, stream/0, choice/0]).

-include_lib("kernel/include/logger.hrl").

%% The atomic has the time until which the instance is avoided after a failure.
-type choice() :: #{key := binary(), weight := pos_integer(), until := atomics:atomics_ref()}.
-type list_row() :: #{choices := [choice()], stream := stream() | none, atom() => term()}.
-type stream() :: {atomics:atomics_ref(), StaleAfterMs :: non_neg_integer()}.

-define(HEARD_AT, 1).
-define(HAS_ENDED, 2).
-define(TOUCH_MS, 60000).

%% In the client's process

-spec new(ets:table(), Name :: binary(), Service :: term(), Timeout :: pos_integer()) -> list_row().
new(Table, Name, Service, Timeout) ->
    List = #{
        table => Table, name => Name, service => Service, timeout => Timeout, stream => none,
        choices => [], available => [], spent => atomics:new(1, []), warned_of => past_time(),
        touch_at => past_time(), version => 0, seeds => none
    },
    ets:insert(Table, {Name, List}),
    List.

-spec take(map(), stream(), list_row()) -> list_row().
take(#{changed := Changed, removed := Removed, is_whole := IsWhole}, Stream, List) ->
    #{table := Table, name := Name, available := Old, choices := OldChoices} = List,
    News = [{grapevine_pick:key(Each), Each, IsAvoided} || {Each, IsAvoided} <- Changed],
    Keys = [Key || {Key, _, _} <- News],
    Kept = if IsWhole -> []; true -> Old -- (Removed ++ Keys) end,
    Before = maps:from_list([{Key, Choice} || #{key := Key} = Choice <- OldChoices]),
    Chosen = [choice(Key, Weight, Before) || {Key, #{weight := Weight}, false} <- News],
    Choices = lists:sort(Chosen ++ maps:values(maps:with(Kept, Before))),
    Next = List#{
        stream := Stream, choices := Choices, available := Kept ++ Keys,
        version := map_get(version, List) + 1, seeds := none
    },
    ets:insert(Table, [{Name, Next} | [{{Name, Key}, Each} || {Key, Each, _} <- News]]),
    [ets:delete(Table, {Name, Key}) || Key <- Old -- (Kept ++ Keys)],
    Next.

%% Takes the seeds that a caller of `owner/2' has made, unless the list has changed since.
-spec keep_seeds(Version :: integer(), binary(), list_row()) -> list_row().
keep_seeds(Version, Seeds, #{version := Version, table := Table, name := Name} = List) ->
    Next = List#{seeds := Seeds},
    ets:insert(Table, {Name, Next}),
    Next;
keep_seeds(_, _, List) -> List.

choice(Key, Weight, Before) ->
    case Before of
        #{Key := Choice} -> Choice#{weight := Weight};
        #{} -> #{key => Key, weight => Weight, until => past_time()}
    end.

past_time() ->
    Time = atomics:new(1, []),
    atomics:put(Time, 1, grapevine_time:now_ms() - 1),
    Time.

-spec delete(list_row()) -> ok.
delete(#{table := Table, name := Name, available := Keys}) ->
    lists:foreach(fun(Row) -> ets:delete(Table, Row) end, [Name | [{Name, Key} || Key <- Keys]]).

-spec new_stream(HeartbeatMs :: non_neg_integer()) -> stream().
new_stream(HeartbeatMs) ->
    Stream = {atomics:new(2, []), 3 * HeartbeatMs},
    heard(Stream),
    Stream.

%% For a saved list, which is stale from the start.
-spec ended_stream() -> stream().
ended_stream() ->
    Stream = new_stream(0),
    end_stream(Stream),
    Stream.

-spec heard(stream() | none) -> ok.
heard(none) -> ok;
heard({Values, _}) -> atomics:put(Values, ?HEARD_AT, grapevine_time:now_ms()).

-spec end_stream(stream() | none) -> ok.
end_stream(none) -> ok;
end_stream({Values, _}) -> atomics:put(Values, ?HAS_ENDED, 1).

%% In any process

-spec read(grapevine:part()) -> grapevine:result(list_row()).
read({_, Table, Name}) ->
    case row(Table, Name) of
        {ok, {ok, ListName}} -> row(Table, ListName);
        {ok, Error} -> Error;
        Closed -> Closed
    end.

%% For code that acts on the instances: it warns once for each silence of the daemon.
-spec use(grapevine:part()) -> grapevine:result(list_row()).
use({Client, _, _} = Lookup) ->
    case read(Lookup) of
        {ok, #{stream := {_, _}} = List} = Result ->
            Now = grapevine_time:now_ms(),
            _ = is_stale(List, Now) andalso warn(List),
            touch_if_due(Client, List, Now),
            Result;
        Result -> Result
    end.

%% Only one of several callers tells the client to renew the saved list.
touch_if_due(Client, #{name := Name, touch_at := TouchAt}, Now) ->
    Due = atomics:get(TouchAt, 1),
    case Now >= Due andalso atomics:compare_exchange(TouchAt, 1, Due, Now + ?TOUCH_MS) of
        ok -> gen_server:cast(Client, {touch, Name});
        _ -> ok
    end.

warn(#{stream := {Values, _}, warned_of := WarnedOf, service := Service}) ->
    HeardAt = atomics:get(Values, ?HEARD_AT),
    Text = "grapevine: the list of '~ts' is stale, because the daemon does not answer",
    atomics:exchange(WarnedOf, 1, HeardAt) =:= HeardAt orelse ?LOG_WARNING(Text, [Service]).

-spec is_stale(list_row()) -> boolean().
is_stale(List) -> is_stale(List, grapevine_time:now_ms()).

is_stale(#{stream := none}, _) -> true;
is_stale(#{stream := {Values, StaleAfter}}, Now) ->
    atomics:get(Values, ?HAS_ENDED) =:= 1 orelse Now - atomics:get(Values, ?HEARD_AT) > StaleAfter.

-spec owner(grapevine:part(), binary()) -> grapevine:result(grapevine:instance()).
owner({Client, _, _} = Lookup, Key) ->
    case use(Lookup) of
        {ok, List} ->
            case owner(Client, Key, List) of
                changed -> owner(Lookup, Key);
                Result -> Result
            end;
        Error -> Error
    end.

owner(_, _, #{available := []}) -> {error, no_instance};
owner(Client, Key, #{seeds := none, name := Name, version := Version} = List) ->
    % The caller makes the seeds, because large weights would hold up the client's process.
    case instances(available, List) of
        {ok, All} ->
            Seeds = grapevine_pick:seeds(All),
            gen_server:cast(Client, {seeds, Name, Version, Seeds}),
            owner(Client, Key, List#{seeds := Seeds});
        changed -> changed
    end;
owner(_, Key, #{seeds := Seeds, available := Keys} = List) ->
    instance(lists:nth(grapevine_pick:owner(Key, Seeds), Keys), List).

%% This and `instance/2' fail if an instance has left since the list was read.
-spec instances(chosen | available, list_row()) -> {ok, [grapevine:instance()]} | changed.
instances(chosen, #{choices := Choices} = List) ->
    instances(available, List#{available := [Key || #{key := Key} <- Choices]});
instances(available, #{available := Keys} = List) ->
    Found = [instance(Key, List) || Key <- Keys],
    case lists:member(changed, Found) of
        true -> changed;
        false -> {ok, [Each || {ok, Each} <- Found]}
    end.

-spec instance(binary(), list_row()) -> {ok, grapevine:instance()} | changed.
instance(Key, #{table := Table, name := Name}) ->
    case row(Table, {Name, Key}) of
        {error, closed} -> changed;
        Found -> Found
    end.

row(Table, Key) ->
    try {ok, ets:lookup_element(Table, Key, 2)}
    catch error:badarg -> {error, closed}
    end.
