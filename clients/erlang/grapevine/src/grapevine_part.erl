%% @private
%% A subscription, lookup, registration or handler. These functions run in the client's process.
%%
%% Items wait in `unread' until a caller or the owner's credit takes them. The daemon limits that
%% queue for a subscription; a lookup or a registration has at most one item in it.
%%
%% The daemon knows equal lookups as one part, their `source', which has the `list' and no owner.
-module(grapevine_part).

-export([new/3, take/2, add_credit/2, wait/4, expire/2, report/2, deliver/1, finish/3]).
-export([body/1, accepted/2, cursor/1, position/1]).
-export_type([part/0, condition/0]).

-type part() :: #{atom() => term()}.
-type condition() ::
    next | values | problem | drain | deletion | {count, non_neg_integer()}
    | {version, Key :: binary(), binary() | absent}.

-spec new(grapevine:part(), reference() | none, map()) -> part().
new(Handle, Monitor, Given) ->
    Given#{
        handle => Handle, monitor => Monitor, unread => queue:new(), position => #{}, waiters => [],
        is_put => false, is_asked_to_end => false, is_removed => false, error => none,
        is_leaving => false, is_deleted => false, count => -1,
        lost_count => 0, next_loss_line => grapevine_time:now_ms()
    }.

%% `none': the daemon has the part, or must not get it now.
-spec body(part()) -> map() | none.
body(#{source := _}) -> none;
body(#{is_deleted := true}) -> none;
body(#{is_put := false, is_removed := false, error := none, wanted := Wanted} = Part) ->
    #{route := Route, unread := Unread, position := Position} = Part,
    case Route =:= subscriptions andalso not queue:is_empty(Unread) of
        true -> none;
        false when map_size(Position) =:= 0 -> Wanted;
        false -> Wanted#{cursor => cursor(Part)}
    end;
body(_) -> none.

-spec accepted(grapevine_json:json(), part()) -> part().
accepted(#{<<"cursor">> := Cursor}, #{position := Position} = Part) when Position =:= #{} ->
    pass(#{cursor => Cursor}, Part);
accepted(_, Part) -> Part.

-spec report(map(), part()) -> part().
report(Health, #{wanted := Wanted} = Part) ->
    Part#{wanted := maps:merge(Wanted, Health), is_put := false}.

-spec take(map(), part()) -> part().
take(#{type := batch, items := Items}, Part) -> lists:foldl(fun take/2, Part, Items);
take(#{type := gap, first := First, last := Last} = Item, #{unread := Unread} = Part) ->
    grapevine_losses:add(Last - First + 1, Part#{unread := queue:in(Item, Unread)});
take(Item, #{route := subscriptions, unread := Unread} = Part) ->
    Part#{unread := queue:in(Item, Unread)};
take(#{type := instances, instances := Chosen} = Item, Part) ->
    Part#{count := length(Chosen), unread := queue:from_list([Item])};
take(#{type := removed}, Part) -> take(#{type => drain}, Part#{is_removed := true});
take(#{type := drain}, #{is_asked_to_end := false} = Part) ->
    Part#{is_asked_to_end := true, unread := queue:from_list([#{type => drain}])};
take(_, Part) -> Part.

-spec add_credit(non_neg_integer(), part()) -> part().
add_credit(More, #{active := Credit} = Part) -> Part#{active := Credit + More}.

%% The client's process keeps the time, so that no item is sent to a caller that has given up.
-spec wait(condition(), timeout(), gen_server:from(), part()) -> part().
wait(Condition, Timeout, From, #{waiters := Waiters, handle := {_, _, Name}} = Part) ->
    Timers = [erlang:start_timer(Timeout, self(), {wait, Name}) || Timeout =/= infinity],
    Part#{waiters := Waiters ++ [{Timers, Condition, From}]}.

-spec expire(reference(), part()) -> part().
expire(Timer, #{waiters := Waiters} = Part) ->
    [reply(Waiter, {error, timeout}) || {[Own], _, _} = Waiter <- Waiters, Own =:= Timer],
    Part#{waiters := lists:keydelete([Timer], 1, Waiters)}.

-spec deliver(part()) -> part().
deliver(#{waiters := Waiters} = Part) ->
    send(lists:foldl(fun answer/2, skip_hidden(Part#{waiters := []}), Waiters)).

answer({_, Condition, _} = Waiter, #{waiters := Waiting} = Part) ->
    case outcome(Condition, Part) of
        {none, _} -> Part#{waiters := Waiting ++ [Waiter]};
        {Result, Next} -> reply(Waiter, Result), Next
    end.

outcome(next, Part) -> pop(Part);
outcome(values, #{keys := Keys} = Part) ->
    case grapevine_keys:first(Keys) of
        {error, {refused, #{status := 503}}} -> {none, Part};
        First -> {First, Part}
    end;
outcome(problem, #{keys := Keys} = Part) -> {grapevine_keys:first(Keys), Part};
outcome({version, Key, Version}, #{keys := Keys} = Part) ->
    case grapevine_keys:version(Key, Keys) of
        Version -> {ok, Part};
        _ -> {none, Part}
    end;
outcome(drain, #{is_asked_to_end := true} = Part) -> {ok, Part};
outcome(deletion, #{is_deleted := true, wanted := #{name := Name}} = Part) -> {{ok, Name}, Part};
outcome({count, Wanted}, #{count := Count} = Part) when Count >= Wanted -> {ok, Part};
outcome(_, Part) -> {none, Part}.

reply({Timers, _, From}, Result) ->
    lists:foreach(fun erlang:cancel_timer/1, Timers),
    gen_server:reply(From, Result).

send(#{active := Credit, owner := Owner, handle := Handle} = Part) ->
    case Credit > 0 andalso pop(Part) of
        {{ok, Item}, Next} ->
            Owner ! {grapevine, Handle, Item},
            _ = [Owner ! {grapevine_passive, Handle} || Credit =:= 1],
            send(Next#{active := Credit - 1});
        _ -> Part
    end.

pop(#{keys := Keys} = Part) ->
    {Result, Next} = grapevine_keys:changes(Keys),
    {Result, Part#{keys := Next}};
pop(#{unread := Unread} = Part) ->
    case queue:out(Unread) of
        {{value, #{cursor := _} = Item}, Rest} ->
            Next = pass(Item, Part#{unread := Rest}),
            {{ok, Item#{cursor := cursor(Next)}}, skip_hidden(Next)};
        {{value, Item}, Rest} -> {{ok, Item}, Part#{unread := Rest}};
        {empty, _} -> {none, Part}
    end.

skip_hidden(#{unread := Unread} = Part) ->
    case queue:out(Unread) of
        {{value, #{is_hidden := _} = Item}, Rest} -> skip_hidden(pass(Item, Part#{unread := Rest}));
        _ -> Part
    end.

%% `position' and `paused' have the whole cursor; other items have the entries that have changed.
pass(#{type := paused} = Item, Part) -> pass(Item#{type := position}, Part#{is_put := false});
pass(#{type := position, cursor := Cursor}, Part) ->
    pass(#{cursor => Cursor}, Part#{position := #{}});
pass(#{cursor := #{} = Changed}, #{position := Position} = Part) ->
    Part#{position := maps:merge(Position, Changed)};
pass(#{cursor := Cursor}, Part) -> pass(#{cursor => position(Cursor)}, Part).

%% The entries of a cursor, by their keys. The items of a batch have their cursors in this form.
-spec position(binary()) -> #{binary() => iodata()}.
position(Cursor) ->
    Entries = binary:split(Cursor, <<",">>, [global, trim_all]),
    maps:from_list([{hd(binary:split(Each, <<":">>)), Each} || Each <- Entries]).

-spec cursor(part()) -> binary().
cursor(#{position := Position, wanted := Wanted}) when Position =:= #{} ->
    maps:get(cursor, Wanted, <<>>);
cursor(#{position := Position}) -> iolist_to_binary(lists:join($,, maps:values(Position))).

%% Ends the part, and tells its owner unless that is the process `Informed'.
-spec finish(grapevine:error(), Informed :: pid() | none, part()) -> part().
finish(Error, Informed, #{error := none, owner := Owner, handle := Handle} = Part) ->
    [reply(Waiter, {error, Error}) || Waiter <- map_get(waiters, Part)],
    _ = [Owner ! {grapevine_closed, Handle, Error} || Owner =/= Informed],
    grapevine_losses:flush(Part#{error := Error, waiters := [], unread := queue:new()});
finish(_, _, Part) -> Part.
