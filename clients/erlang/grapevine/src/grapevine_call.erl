%% @private
%% Decides which instances a call tries. All of it runs in the caller's process.
-module(grapevine_call).

-export([pick/1, failed/2, call/3]).

-import(grapevine_time, [now_ms/0, left/1]).
-import(grapevine_values, [unavailable/2]).

% All libraries have these values: see clients/conformance/README.md.
-define(AVOIDANCE_MS, 10000).
-define(ATTEMPTS_MAX, 10).
-define(REPETITIONS_MAX, 2).
-define(CALLS_PER_REPETITION, 5).
-define(BUDGET_IN_CALLS, (500 * ?CALLS_PER_REPETITION)).

-record(call, {lookup, function, deadline, repetitions_left, tried = []}).

-spec pick(grapevine:part()) -> grapevine:result(grapevine:instance()).
pick(Lookup) ->
    case choose(Lookup, []) of
        {ok, _, Instance, _} -> {ok, Instance};
        {none, _} -> {error, no_instance};
        Error -> Error
    end.

-spec failed(grapevine:part(), grapevine:instance()) -> ok.
failed(Lookup, Instance) ->
    Key = grapevine_pick:key(Instance),
    Found = [Each || {ok, List} <- [grapevine_list:read(Lookup)], Each <- find(Key, List)],
    lists:foreach(fun(Choice) -> avoid(Choice, ?AVOIDANCE_MS) end, Found).

-spec call(grapevine:part(), grapevine:attempt(Result), map()) ->
    Result | {error, grapevine:error()}.
call(Lookup, Fun, Options) ->
    case grapevine_list:read(Lookup) of
        {ok, #{timeout := Timeout, spent := Spent}} ->
            _ = spend(Spent, -1),
            first(#call{
                lookup = Lookup, function = Fun,
                deadline = grapevine_time:deadline(maps:get(timeout, Options, Timeout)),
                repetitions_left =
                    case Options of #{is_idempotent := true} -> ?REPETITIONS_MAX; #{} -> 0 end
            });
        Error -> Error
    end.

first(#call{lookup = {Client, _, Name} = Lookup, deadline = Deadline} = Call) ->
    case choose(Lookup, []) of
        {ok, Choice, Instance, _} -> attempt(Choice, Instance, Call);
        {none, #{stream := none, service := Service}} ->
            case grapevine_client:call(Client, {part, Name, {wait, {count, 0}, left(Deadline)}}) of
                ok -> first(Call);
                {error, timeout} ->
                    {error, unavailable("the daemon has sent no list of '~ts'", [Service])};
                Error -> Error
            end;
        {none, #{service := Service} = List} ->
            case grapevine_list:is_stale(List) of
                true -> {error, unavailable("the list of '~ts' is empty and stale", [Service])};
                false -> {error, no_instance}
            end;
        Error -> Error
    end.

attempt(#{key := Key} = Choice, Instance, #call{function = Fun, tried = Tried} = Call) ->
    case Fun(Instance, left(Call#call.deadline)) of
        {error, {Kind, _}} = Error when Kind =:= not_sent; Kind =:= no_answer ->
            avoid(Choice, ?AVOIDANCE_MS),
            next(Error, Call#call{tried = [Key | Tried]});
        {error, _} = Error -> Error;
        Result ->
            avoid(Choice, 0),
            Result
    end.

next({error, {Kind, _}} = Error, #call{tried = Tried, repetitions_left = Left} = Call) ->
    MayTry = length(Tried) < ?ATTEMPTS_MAX andalso left(Call#call.deadline) =/= 0,
    case MayTry andalso choose(Call#call.lookup, Tried) of
        {ok, Choice, Instance, _} when Kind =:= not_sent -> attempt(Choice, Instance, Call);
        {ok, Choice, Instance, #{spent := Spent} = List} when Left > 0 ->
            case find(hd(Tried), List) =:= [] orelse spend(Spent, ?CALLS_PER_REPETITION) of
                true -> attempt(Choice, Instance, Call#call{repetitions_left = Left - 1});
                false -> Error
            end;
        _ -> Error
    end.

choose(Lookup, Tried) ->
    case grapevine_list:use(Lookup) of
        {ok, #{choices := All} = List} ->
            New = [Each || #{key := Key} = Each <- All, not lists:member(Key, Tried)],
            case among(New, List) of
                changed -> choose(Lookup, Tried);
                Result -> Result
            end;
        Error -> Error
    end.

among([], List) -> {none, List};
among(Choices, List) ->
    Now = now_ms(),
    Good = [Each || #{until := Until} = Each <- Choices, atomics:get(Until, 1) =< Now],
    #{key := Key} = Choice = grapevine_pick:random(if Good =:= [] -> Choices; true -> Good end),
    case grapevine_list:instance(Key, List) of
        {ok, Instance} -> {ok, Choice, Instance, List};
        changed -> changed
    end.

find(Key, #{choices := Choices}) -> [Each || #{key := Own} = Each <- Choices, Own =:= Key].

avoid(#{until := Until}, Time) -> atomics:put(Until, 1, now_ms() + Time).

spend(Spent, Amount) ->
    Old = atomics:get(Spent, 1),
    New = Old + Amount,
    New >= 0 andalso New =< ?BUDGET_IN_CALLS andalso
        (atomics:compare_exchange(Spent, 1, Old, New) =:= ok orelse spend(Spent, Amount)).
