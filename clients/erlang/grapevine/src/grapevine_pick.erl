%% @private
%% Picks one of a list of instances that is not empty.
-module(grapevine_pick).

-export([random/1, nearest/1, seeds/1, owner/2, key/1]).

-type instances() :: [grapevine:instance(), ...].

-define(MASK, 16#FFFFFFFFFFFFFFFF).

-spec random([Item, ...]) -> Item when Item :: #{weight := pos_integer(), atom() => term()}.
random(Instances) ->
    at_weight(rand:uniform(lists:sum([Weight || #{weight := Weight} <- Instances])), Instances).

at_weight(Left, [#{weight := Weight} | Rest]) when Left > Weight -> at_weight(Left - Weight, Rest);
at_weight(_, [Instance | _]) -> Instance.

%% Numbers sort before `undefined', so an instance without a round trip is the farthest.
-spec nearest(instances()) -> grapevine:instance().
nearest(Instances) ->
    Least = lists:min([Rtt || #{rtt_us := Rtt} <- Instances]),
    random([Each || #{rtt_us := Rtt} = Each <- Instances, Rtt =:= Least]).

%% The part of the scores of `owner/2' that does not depend on the key: one seed for each unit of
%% weight, with the index of its instance. Processes read a binary from a table without a copy.
-spec seeds(instances()) -> binary().
seeds(Instances) ->
    <<
        <<(scatter(Own + Draw)):64, Index:32>>
     || {Index, #{weight := Weight} = Each} <- lists:enumerate(Instances),
        Own <- [hash(key(Each))],
        Draw <- lists:seq(0, Weight - 1)
    >>.

%% Returns the index of the instance with the highest score.
-spec owner(Key :: binary(), Seeds :: binary()) -> pos_integer().
owner(Key, Seeds) -> best(hash(Key), Seeds, -1, none).

best(Wanted, <<Seed:64, Index:32, Rest/binary>>, Best, Owner) ->
    case scatter(Wanted bxor Seed) of
        Score when Score > Best -> best(Wanted, Rest, Score, Index);
        _ -> best(Wanted, Rest, Best, Owner)
    end;
best(_, <<>>, _, Owner) -> Owner.

-spec key(grapevine:instance()) -> binary().
key(#{host_id := Host, id := Id}) -> <<Host/binary, "/", Id/binary>>.

%% FNV-1a, scattered.
hash(Text) ->
    Step = fun(Byte, Hash) -> ((Hash bxor Byte) * 16#100000001B3) band ?MASK end,
    scatter(lists:foldl(Step, 16#CBF29CE484222325, binary_to_list(Text))).

%% One step of splitmix64.
scatter(Value) ->
    A = (Value + 16#9E3779B97F4A7C15) band ?MASK,
    B = ((A bxor (A bsr 30)) * 16#BF58476D1CE4E5B9) band ?MASK,
    C = ((B bxor (B bsr 27)) * 16#94D049BB133111EB) band ?MASK,
    C bxor (C bsr 31).
