%% @private
%% Picks one of a list of instances that is not empty.
-module(grapevine_pick).

-export([random/1, nearest/1, owner/2, key/1]).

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

-spec owner(binary(), instances()) -> grapevine:instance().
owner(Key, Instances) ->
    Wanted = hash(Key),
    {_, Owner} = lists:max([{score(Wanted, Each), Each} || Each <- Instances]),
    Owner.

-spec key(grapevine:instance()) -> binary().
key(#{host_id := Host, id := Id}) -> <<Host/binary, "/", Id/binary>>.

score(Wanted, #{weight := Weight} = Instance) ->
    Own = hash(key(Instance)),
    lists:max([scatter(Wanted bxor scatter(Own + Draw)) || Draw <- lists:seq(0, Weight - 1)]).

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
