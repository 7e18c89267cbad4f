%% @private
%% Followed keys. The client's process writes them into its table, and callers read them there.
%%
%% The rows are `{{PartName, Key}, Entry}', `{{PartName, prefix}, Prefix}', and
%% `{{PartName, stream}, Stream}' with the stream that keeps them current, or `none'.
-module(grapevine_keys).

-export([new/1, take/4, first/1, changes/1, delete/2, get/2, entries/1, is_current/1]).
-export([is_below/2, version/2]).
-export_type([keys/0]).

-include("grapevine_log.hrl").

-type entries() :: #{binary() => grapevine:entry()}.
%% `reported' has the keys that differ from the last `changes/1', with their entries of then.
-type keys() :: #{
    prefix := term(), current := entries(),
    reported := #{binary() => grapevine:entry() | undefined},
    first := none | ok | {error, grapevine:error()}
}.

%% In the client's process

-spec new(Prefix :: term()) -> keys().
new(Prefix) -> #{prefix => Prefix, current => #{}, reported => #{}, first => none}.

-spec take(map(), grapevine_list:stream() | none, grapevine:part(), keys()) -> keys().
take(#{type := keys} = Item, Stream, {_, Table, Name}, #{current := Old} = Keys) ->
    #{is_whole := IsWhole, changed := Changed, removed := Removed} = Item,
    Gone = if IsWhole -> maps:keys(Old) -- maps:keys(Changed); true -> Removed end,
    Rows = [{{Name, Key}, Entry} || {Key, Entry} <- maps:to_list(Changed)],
    lists:foreach(fun(Key) -> ets:delete(Table, {Name, Key}) end, Gone),
    ets:insert(Table, [{{Name, stream}, Stream}, {{Name, prefix}, map_get(prefix, Keys)} | Rows]),
    Updates = maps:merge(maps:from_keys(Gone, undefined), Changed),
    maps:fold(fun set/3, Keys#{first := ok}, Updates);
take(#{type := stale, error := Error}, _, {_, Table, Name}, #{first := ok} = Keys) ->
    ?LOG_LATER(warning, "followed keys are stale: ~ts", [grapevine:format_error(Error)]),
    ets:insert(Table, {{Name, stream}, none}),
    Keys;
take(#{type := stale, error := Error}, _, _, Keys) -> Keys#{first := {error, Error}};
take(_, _, _, Keys) -> Keys.

set(Key, Entry, #{current := Current, reported := Reported} = Keys) ->
    Keys#{
        current :=
            case Entry of
                undefined -> maps:remove(Key, Current);
                _ -> Current#{Key => Entry}
            end,
        reported :=
            case maps:get(Key, Reported, maps:get(Key, Current, undefined)) of
                Entry -> maps:remove(Key, Reported);
                Before -> Reported#{Key => Before}
            end
    }.

%% Whether the first values have arrived, or why they have not.
-spec first(keys()) -> none | ok | {error, grapevine:error()}.
first(#{first := First}) -> First.

%% The prefix is as the application has given it, and the daemon may still refuse it.
-spec is_below(binary(), term()) -> boolean().
is_below(Key, Prefix) when is_atom(Prefix) -> is_below(Key, atom_to_binary(Prefix));
is_below(Key, Prefix) ->
    is_binary(Prefix) andalso binary:longest_common_prefix([Key, Prefix]) =:= byte_size(Prefix).

-spec version(binary(), keys()) -> binary() | absent.
version(Key, #{current := Current}) -> maps:get(version, maps:get(Key, Current, #{}), absent).

%% What differs from the last call.
-spec changes(keys()) -> {none | {ok, grapevine:item()}, keys()}.
changes(#{reported := Reported} = Keys) when Reported =:= #{} -> {none, Keys};
changes(#{current := Current, reported := Reported} = Keys) ->
    Changes = [
        #{type => key, key => Key, entry => maps:get(Key, Current, undefined)}
     || Key <- maps:keys(Reported)
    ],
    {{ok, #{type => keys, changes => by_key(Changes)}}, Keys#{reported := #{}}}.

-spec delete(grapevine:part(), keys()) -> ok.
delete({_, Table, Name}, #{current := Current}) ->
    Rows = [stream, prefix | maps:keys(Current)],
    lists:foreach(fun(Key) -> ets:delete(Table, {Name, Key}) end, Rows).

%% In any process

-spec get(grapevine:part(), binary()) -> grapevine:result(grapevine:entry()).
get(Part, Key) ->
    case read(Part, fun(Table, Name) -> ets:lookup(Table, {Name, Key}) end) of
        {[{_, Entry}], _} -> {ok, Entry};
        {[], _} -> {error, why_absent(Part, Key)};
        closed -> {error, closed}
    end.

why_absent(Part, Key) ->
    case read(Part, fun(Table, Name) -> ets:lookup_element(Table, {Name, prefix}, 2) end) of
        {Prefix, _} ->
            case is_below(Key, Prefix) of
                true -> not_found;
                false ->
                    grapevine_values:invalid(
                        "the key '~ts' is outside the followed prefix '~ts'; "
                        "give the whole key, such as '~ts~ts'",
                        [Key, Prefix, Prefix, Key]
                    )
            end;
        closed -> closed
    end.

-spec entries(grapevine:part()) -> grapevine:result([grapevine:entry()]).
entries(Part) ->
    case read(Part, fun(Table, Name) -> ets:match_object(Table, {{Name, '_'}, '_'}) end) of
        {Rows, _} -> {ok, by_key([Entry || {{_, Key}, Entry} <- Rows, is_binary(Key)])};
        closed -> {error, closed}
    end.

-spec is_current(grapevine:part()) -> boolean().
is_current(Part) ->
    case read(Part, fun(_, _) -> [] end) of
        {_, Stream} -> not grapevine_list:is_stale(#{stream => Stream, choices => []});
        closed -> false
    end.

%% The stream is read last and deleted first, so that no key of a closed part looks deleted.
read({_, Table, Name}, Fun) ->
    try
        Rows = Fun(Table, Name),
        {Rows, ets:lookup_element(Table, {Name, stream}, 2)}
    catch
        error:badarg -> closed
    end.

by_key(Maps) -> lists:sort(fun(#{key := A}, #{key := B}) -> A =< B end, Maps).
