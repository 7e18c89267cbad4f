%% @private
%% The process of a client. It holds the parts, and never waits for the network until it stops.
%%
%% Linked helpers do all that can block: requests, the stream, and answers to queries. Requests
%% about parts are jobs, which run one at a time. Without a stream a job succeeds at once, because
%% all parts are put again in the next session. A caller stops waiting at its timeout, but its job
%% stays.
-module(grapevine_client).
-behaviour(gen_server).

-export([call/2]).
-export([init/1, handle_call/3, handle_cast/2, handle_info/2, terminate/2, format_status/1]).

-include("grapevine_log.hrl").

-import(grapevine_values, [unavailable/2]).

-type caller() :: gen_server:from() | none.
-type job() ::
    {add | put | leave | {delete, Query :: iodata()}, Name :: binary(), caller()}
    | {ready, none, caller()}.
-type task() :: stream | {call, caller()} | {job, job(), Session :: binary()} | {query, binary()}.

-record(state, {
    settings :: grapevine_discovery:settings(),
    % Without the overlay that was found later, so that a new client finds the same saved lists.
    configured :: grapevine_discovery:settings(),
    % Has the instances of lookups, so that pickers need no call.
    table :: ets:table(),
    endpoint = none :: grapevine_discovery:endpoint() | none,
    idle = [] :: [pid()],
    busy = #{} :: #{pid() => task()},
    stream = unused :: unused | waiting | pid(),
    session = none :: binary() | none,
    publishers = [] :: [pid()],
    freshness = none :: grapevine_list:stream() | none,
    failure = none :: grapevine:error() | none,
    % The last attempt to open the stream has failed without a refusal.
    is_unreachable = false :: boolean(),
    pause_ms = 20 :: pos_integer(),
    parts = #{} :: #{binary() => grapevine_part:part()},
    % The names of the parts that equal lookups share, by what they want.
    sources = #{} :: #{map() => binary()},
    jobs = [] :: [job()],
    % Jobs wait for the running job, and for the first attempt to open the stream.
    is_running = false :: boolean(),
    is_tried = false :: boolean(),
    start_deadline = infinity :: grapevine_time:deadline(),
    has_waiting_parts = false :: boolean()
}).
-type state() :: #state{}.

-define(IDLE_CONNECTIONS_MAX, 8).
-define(RUNNING_QUERIES_MAX, 64).
-define(CLOSE_MS_MAX, 5000).
% A supervisor allows 10 seconds for both. Only `stop' waits longer for publishers.
-define(FLUSH_MS_MAX, 4000).
% No caller but that of `ready' waits longer for the first attempt to open the stream.
-define(START_MS_MAX, 2000).
% Then a lookup takes the saved list.
-define(LIST_WAIT_MS, 1000).
% Of one owner, without credit. At the limit: it gets one handle again and again, which ends only
% with that owner. So a process that drops its handles cannot fill the memory.
-define(EQUAL_LOOKUPS_MAX, 256).

%% The client's process keeps the time of each request.
-spec call(grapevine:client(), term()) -> term().
call(Client, Request) ->
    try gen_server:call(Client, Request, infinity)
    catch exit:{_, {gen_server, call, _}} -> {error, closed}
    end.

-spec init(grapevine_discovery:settings()) -> {ok, state()}.
init(Settings) ->
    process_flag(trap_exit, true),
    Table = ets:new(?MODULE, [{read_concurrency, true}]),
    {ok, #state{settings = Settings, configured = Settings, table = Table}}.

-spec handle_call(term(), gen_server:from(), state()) -> {noreply, state()}.
handle_call(Request, From, State) -> {noreply, run_jobs(call(Request, From, State))}.

-spec handle_cast(term(), state()) -> {noreply, state()}.
handle_cast({touch, Name}, #state{parts = Parts} = State) ->
    _ = [grapevine_saved:touch(Saved) || #{Name := #{saved := Saved}} <- [Parts]],
    {noreply, State};
handle_cast({seeds, Name, Version, Seeds}, State) ->
    Keep = fun(#{list := List} = Source) ->
        Source#{list := grapevine_list:keep_seeds(Version, Seeds, List)}
    end,
    {noreply, update(Name, Keep, State)};
handle_cast(_, State) -> {noreply, State}.

-spec handle_info(term(), state()) -> {noreply, state()}.
handle_info(Message, State) -> {noreply, run_jobs(info(Message, State))}.

-spec terminate(term(), state()) -> ok.
terminate(Reason, #state{publishers = Publishers} = Running) ->
    _ = [gen_server:cast(Each, close) || Each <- Publishers],
    Time = if Reason =:= normal -> infinity; true -> ?FLUSH_MS_MAX end,
    #state{parts = Parts} = State = finish_publishers(grapevine_time:deadline(Time), Running),
    Close = fun(Name, Acc) -> remove(Name, failure(Reason, "client"), none, Acc) end,
    Owned = [Name || {Name, #{owner := Owner}} <- maps:to_list(Parts), is_pid(Owner)],
    Closing = lists:foldl(Close, State#state{is_tried = true}, Owned),
    Deadline = grapevine_time:deadline(min(?CLOSE_MS_MAX, timeout(State))),
    #state{idle = Idle, busy = Busy} = finish_jobs(Deadline, run_jobs(Closing)),
    lists:foreach(fun kill/1, Idle ++ maps:keys(Busy)),
    Cut = {unavailable, #{message => <<"the client was stopped">>, was_sent => true}},
    _ = [reply(From, {error, Cut}) || {call, From} <- maps:values(Busy)],
    grapevine_log:flush().

%% Keeps payloads and the headers of checks out of crash reports.
-spec format_status(gen_server:format_status()) -> gen_server:format_status().
format_status(#{state := #state{parts = Parts} = State} = Status) ->
    Brief = maps:map(fun(_, Part) -> maps:with([route, owner, active, error], Part) end, Parts),
    Hidden = maps:map(fun(_, _) -> hidden end, maps:with([message], Status)),
    maps:merge(Status#{state := State#state{parts = Brief}}, Hidden).

%% Publishers make their requests through this process, so it serves until they have ended.
finish_publishers(_, #state{publishers = []} = State) -> State;
finish_publishers(Deadline, State) ->
    Left = grapevine_time:left(Deadline),
    receive
        {'$gen_call', From, {publisher, _}} ->
            finish_publishers(Deadline, reply(From, {error, closed}, State));
        {'$gen_call', From, Request} when Left =/= 0 ->
            finish_publishers(Deadline, run_jobs(call(Request, From, State)));
        Message when Left =/= 0 -> finish_publishers(Deadline, run_jobs(info(Message, State)))
    after Left ->
        ?LOG_LATER(error, "the client ends before its publishers have sent all events", []),
        State
    end.

finish_jobs(_, #state{is_running = false} = State) -> State;
finish_jobs(Deadline, State) ->
    receive
        {done, _, _, _, _} = Message -> finish_jobs(Deadline, run_jobs(info(Message, State)))
    after grapevine_time:left(Deadline) ->
        ?LOG_LATER(warning, "the daemon does not answer; instances may count as crashed", []),
        State
    end.

timeout(#state{settings = #{timeout := Timeout}}) -> Timeout.

call(timeout, From, State) -> reply(From, {ok, timeout(State)}, State);
call({copies_of, Key}, From, #state{parts = Parts} = State) ->
    Copies = [
        Handle
     || #{keys := _, handle := Handle, wanted := #{prefix := Prefix}} <- maps:values(Parts),
        grapevine_keys:is_below(Key, Prefix)
    ],
    reply(From, {ok, Copies}, State);
call({request, Request}, From, State) -> dispatch(Request, {call, From}, State);
call({publisher, Post}, {Owner, _} = From, #state{publishers = Others} = State) ->
    Client = self(),
    Given = {[Owner, Client], fun(Path, Body) -> Post(Client, Path, Body) end, timeout(State)},
    {ok, Pid} = gen_server:start(grapevine_publisher, Given, []),
    _ = monitor(process, Pid, [{tag, publisher}]),
    reply(From, {ok, Pid}, State#state{publishers = [Pid | Others]});
call({parts_ready, _}, From, #state{has_waiting_parts = false} = State) -> reply(From, ok, State);
call({Ready, Extra}, From, State) when Ready =:= ready; Ready =:= parts_ready ->
    enqueue({ready, none, From}, limit(From, Extra, State));
call({add, #{route := lookups} = Given}, From, State) -> add_lookup(Given, From, State);
call({add, #{route := Route} = Given}, From, State) ->
    Name = new_name(),
    ets:insert(State#state.table, {Name, no_such_call(Route)}),
    enqueue({add, Name, From}, limit(From, 0, store(Name, new_part(Name, Given, State), State)));
call({items, Items}, {Pid, _} = From, State) ->
    _ = [grapevine_list:heard(State#state.freshness) || Pid =:= State#state.stream],
    Take = fun(Item, Acc) when Acc#state.stream =:= Pid -> take(Item, Acc); (_, Acc) -> Acc end,
    lists:foldl(Take, reply(From, ok, State), Items);
call({part, Name, Request}, From, State) ->
    case {Request, State#state.parts} of
        {close, #{Name := #{is_reused := true}}} -> reply(From, ok, State);
        {close, #{Name := _}} -> remove(Name, [], From, State);
        {abandon, #{Name := _}} -> stop_waiting(From, remove(Name, [], From, State));
        {_, #{Name := #{error := none} = Part}} -> call_part(Request, Name, Part, From, State);
        {_, #{Name := #{error := Error}}} -> reply(From, {error, Error}, State);
        {_, #{}} -> reply(From, {error, closed}, State)
    end.

call_part({active, More}, Name, Part, From, State) ->
    reply(From, ok, settle(Name, grapevine_part:add_credit(More, Part), State));
call_part({wait, Condition, Timeout}, Name, Part, From, State) ->
    settle(Name, grapevine_part:wait(Condition, Timeout, From, Part), State);
call_part(cursor, _, #{route := subscriptions} = Part, From, State) ->
    reply(From, {ok, grapevine_part:cursor(Part)}, State);
call_part({leave, Timeout}, Name, #{route := registrations} = Part, From, State) ->
    Leaving = grapevine_part:wait(deletion, Timeout, From, Part#{is_leaving := true}),
    enqueue({leave, Name, none}, settle(Name, Leaving, State));
call_part({report, Health}, Name, #{route := registrations} = Part, From, State) ->
    Next = store(Name, grapevine_part:report(Health, Part), State),
    enqueue({put, Name, From}, limit(From, 0, Next));
call_part(_, _, #{route := Route}, From, State) -> reply(From, no_such_call(Route), State).

no_such_call(Route) -> {error, grapevine_values:invalid("~s do not have this call", [Route])}.

info({done, Pid, Endpoint, Overlay, Result}, State) when is_map_key(Pid, State#state.busy) ->
    #state{settings = Settings, idle = Idle} = State,
    {Task, Busy} = maps:take(Pid, State#state.busy),
    Known = Settings#{overlay := max(Overlay, map_get(overlay, Settings))},
    IsKept = Endpoint =:= State#state.endpoint andalso Task =/= stream,
    {Kept, Spare} = split_idle(IsKept, Pid, Idle),
    lists:foreach(fun kill/1, Spare),
    Next = State#state{settings = Known, busy = Busy, idle = Kept},
    done(Task, Result, reset_after(Result, Next));
info({'EXIT', Pid, Reason}, State) when is_map_key(Pid, State#state.busy) ->
    {Task, Busy} = maps:take(Pid, State#state.busy),
    {unavailable, Details} = unavailable("a connection has ended: ~0tP", [Reason, 5]),
    done(Task, {error, {unavailable, Details#{was_sent := true}}}, State#state{busy = Busy});
info({'EXIT', Pid, _}, State) -> State#state{idle = lists:delete(Pid, State#state.idle)};
info({{owner, Name}, _, process, _, Reason}, State) ->
    remove(Name, failure(Reason, "owner"), none, State);
info({publisher, _, process, Pid, _}, State) ->
    State#state{publishers = lists:delete(Pid, State#state.publishers)};
info({timeout, Timer, {wait, Name}}, State) ->
    update(Name, fun(Part) -> grapevine_part:expire(Timer, Part) end, State);
info({flush_losses, Name}, State) -> update(Name, fun grapevine_losses:flush/1, State);
info({stop_waiting, From}, State) -> stop_waiting(From, State);
info({start_is_over, From}, #state{is_tried = false} = State) -> stop_waiting(From, State);
info({load, Name}, State) -> load_saved(Name, State);
info({take_held, Name}, State) -> take_held(Name, State);
info(open_stream, State) -> dispatch(stream, stream, reset(State));
info(_, State) -> State.

%% Connections

split_idle(true, Pid, Idle) when length(Idle) < ?IDLE_CONNECTIONS_MAX -> {[Pid | Idle], []};
split_idle(_, Pid, Idle) -> {Idle, [Pid]}.

dispatch(Request, Task, #state{endpoint = none} = State) ->
    try grapevine_discovery:find(State#state.settings) of
        Endpoint -> dispatch(Request, Task, State#state{endpoint = Endpoint})
    catch
        throw:Error -> done(Task, {error, Error}, State)
    end;
dispatch(Request, Task, #state{idle = [], settings = #{timeout := Timeout}} = State) ->
    Pid = grapevine_connection:start_link(State#state.endpoint, Timeout),
    dispatch(Request, Task, State#state{idle = [Pid]});
dispatch(Request, Task, #state{idle = [Pid | Idle], busy = Busy, settings = Settings} = State) ->
    grapevine_connection:request(Pid, map_get(overlay, Settings), Request),
    Stream = if Task =:= stream -> Pid; true -> State#state.stream end,
    State#state{idle = Idle, busy = Busy#{Pid => Task}, stream = Stream}.

reset_after({error, {unavailable, _}}, State) -> reset(State);
reset_after({error, {refused, #{status := 401}}}, State) -> reset(State);
reset_after(_, State) -> State.

%% The next request looks for the daemon and the token again.
reset(State) ->
    lists:foreach(fun kill/1, State#state.idle),
    State#state{endpoint = none, idle = []}.

kill(Pid) ->
    unlink(Pid),
    exit(Pid, kill).

done({call, From}, Result, State) -> reply(From, Result, State);
done(stream, {error, Error}, #state{session = none} = State) ->
    attempt_failed(Error, drop(Error, State));
done(stream, {error, Error}, State) -> drop(Error, State);
done({job, Job, Session}, Result, State) ->
    job_done(Job, Result, Session, State#state{is_running = false});
done({query, _}, _, State) -> State.

%% The stream

take({session, #{type := session, id := Id, heartbeat_ms := Heartbeat}}, State) ->
    #state{parts = Parts, jobs = Jobs} = State,
    {Ready, Others} = lists:partition(fun({What, _, _}) -> What =:= ready end, Jobs),
    % A restarted daemon still lists a draining instance. It is put first, and then deleted.
    Leaving = [{leave, Name, none} || {Name, #{is_leaving := true}} <- maps:to_list(Parts)],
    Opened = State#state{
        session = Id, is_tried = true, freshness = grapevine_list:new_stream(Heartbeat),
        is_unreachable = false, jobs = [Job || {What, _, _} = Job <- Others, What =/= leave]
    },
    Restore = fun(Name, Part, Acc) -> settle(Name, Part#{is_put := false}, Acc) end,
    Next = maps:fold(Restore, Opened, Parts),
    Next#state{jobs = Next#state.jobs ++ Leaving ++ Ready};
take({_, #{type := ended, reason := Reason}}, State) ->
    drop(unavailable("the daemon has ended the stream: ~ts", [Reason]), State);
take({Name, Item}, State) ->
    case {Item, State#state.parts} of
        {#{type := query}, #{Name := #{answer := Fun}}} -> start_answer(Name, Fun, Item, State);
        {#{type := instances}, #{Name := #{saved := Saved} = Source}} ->
            Next = Source#{saved := grapevine_saved:save(Item, Saved)},
            take_instances(Item, State#state.freshness, Name, Next, State);
        {_, #{Name := #{keys := Keys, handle := Handle, error := none} = Part}} ->
            Taken = grapevine_keys:take(Item, State#state.freshness, Handle, Keys),
            settle(Name, Part#{keys := Taken}, State);
        {_, #{Name := #{error := none} = Part}} ->
            settle(Name, grapevine_part:take(Item, Part), State);
        _ -> State
    end.

drop(Error, #state{stream = Stream, pause_ms = Pause} = State) ->
    _ = [kill(Stream) || is_pid(Stream)],
    grapevine_list:end_stream(State#state.freshness),
    Text = grapevine:format_error(Error),
    _ = [?LOG_LATER(warning, "~ts (trying again)", [Text]) || Error =/= State#state.failure],
    erlang:send_after(Pause, self(), open_stream),
    State#state{
        stream = waiting, session = none, freshness = none, failure = Error, is_tried = true,
        busy = maps:remove(Stream, State#state.busy), pause_ms = min(2 * Pause, 500)
    }.

attempt_failed({refused, #{status := Status}}, State) when Status =/= 504 ->
    Denied = [Name || Status =:= 401 orelse Status =:= 403, Name <- source_names(State)],
    lists:foldl(fun erase_saved/2, State#state{is_unreachable = false}, Denied);
attempt_failed(_, State) ->
    _ = [grapevine_saved:mark_followed(Of) || #{saved := Of} <- maps:values(State#state.parts)],
    lists:foldl(fun load_saved/2, State#state{is_unreachable = true}, source_names(State)).

start_answer(Name, Fun, Query, #state{busy = Busy} = State) ->
    case length([Name || {query, Of} <- maps:values(Busy), Of =:= Name]) of
        ?RUNNING_QUERIES_MAX ->
            ?LOG_LATER(error, "a query gets no answer: ~b are running", [?RUNNING_QUERIES_MAX]),
            State;
        _ ->
            Client = self(),
            Pid = proc_lib:spawn_link(fun() -> Fun(Client, Query) end),
            State#state{busy = Busy#{Pid => {query, Name}}}
    end.

%% Lookups

add_lookup(#{wanted := Wanted} = Given, From, #state{sources = Sources} = State) when
    is_map_key(Wanted, Sources)
->
    #{Wanted := SourceName} = Sources,
    #{SourceName := #{lookups := ByOwner, count := Count, unread := Unread} = Source} =
        State#state.parts,
    #{owner := Owner, active := Credit} = Given,
    Own = maps:get(Owner, ByOwner, #{}),
    IsReused = Credit =:= 0 andalso map_size(Own) >= ?EQUAL_LOOKUPS_MAX,
    Name = if IsReused -> list_to_binary([SourceName, pid_to_list(Owner)]); true -> new_name() end,
    Next =
        case Own of
            #{Name := _} -> State;
            #{} ->
                ets:insert(State#state.table, {Name, {ok, SourceName}}),
                Part = new_part(Name, Given#{source => SourceName, is_reused => IsReused}, State),
                Joined = Source#{lookups := ByOwner#{Owner => Own#{Name => []}}},
                Filled = Part#{count := Count, unread := Unread},
                settle(Name, Filled, store(SourceName, Joined, State))
        end,
    if
        Count >= 0 -> reply(From, {ok, handle(Name, Next), false}, Next);
        true -> enqueue({add, Name, From}, limit(From, 0, Next))
    end;
add_lookup(#{wanted := Wanted} = Given, From, #state{table = Table, sources = Sources} = State) ->
    Name = new_name(),
    List = grapevine_list:new(Table, Name, map_get(name, Wanted), timeout(State)),
    Saved = grapevine_saved:new(State#state.configured, Wanted),
    Shared = Given#{owner := none, active := 0, list => List, saved => Saved, lookups => #{}},
    Source = grapevine_part:new(handle(Name, State), none, Shared#{held => none}),
    Next = store(Name, Source, State#state{sources = Sources#{Wanted => Name}}),
    erlang:send_after(?LIST_WAIT_MS, self(), {load, Name}),
    Loaded = if State#state.is_unreachable -> load_saved(Name, Next); true -> Next end,
    add_lookup(Given, From, enqueue({add, Name, none}, Loaded)).

source_names(#state{sources = Sources}) -> maps:values(Sources).

load_saved(Name, #state{parts = Parts} = State) when is_map_key(Name, Parts) ->
    #{Name := #{saved := Old} = Source} = Parts,
    case grapevine_saved:load(Old) of
        {none, Saved} -> store(Name, Source#{saved := Saved}, State);
        {Item, Saved} ->
            Next = store(Name, Source#{saved := Saved, held := Item}, State),
            % The caller keeps half of its time for the saved list.
            case grapevine_saved:hold(Saved, timeout(State) div 2) of
                0 -> take_held(Name, Next);
                Time -> erlang:send_after(Time, self(), {take_held, Name}), Next
            end
    end;
load_saved(_, State) -> State.

take_held(Name, State) ->
    case State#state.parts of
        #{Name := #{held := #{} = Item} = Source} ->
            Next = take_instances(Item, grapevine_list:ended_stream(), Name, Source, State),
            % With a list, the callers of `lookup' need not wait for the daemon.
            Own = lookups_of(Source),
            Callers = [From || {add, Of, {_, _} = From} <- Next#state.jobs, lists:member(Of, Own)],
            lists:foldl(fun stop_waiting/2, Next, Callers);
        #{} -> State
    end.

is_held(#{source := Name}, #state{parts = Parts}) when is_map_key(Name, Parts) ->
    map_get(held, map_get(Name, Parts)) =/= none;
is_held(_, _) -> false.

erase_saved(Name, State) ->
    Erase = fun(#{saved := Saved} = Source) ->
        Source#{saved := grapevine_saved:erase(Saved), held := none}
    end,
    update(Name, Erase, State).

take_instances(Change, Stream, Name, #{list := Old} = Source, State) ->
    List = grapevine_list:take(Change, Stream, Old),
    {ok, Chosen} = grapevine_list:instances(chosen, List),
    Item = #{type => instances, instances => Chosen},
    Pass = fun(Each, #state{parts = Parts} = Acc) ->
        settle(Each, grapevine_part:take(Item, map_get(Each, Parts)), Acc)
    end,
    Next = store(Name, Source#{list := List, held := none}, State),
    lists:foldl(Pass, Next, [Name | lookups_of(Source)]).

lookups_of(#{lookups := ByOwner}) -> lists:flatmap(fun maps:keys/1, maps:values(ByOwner)).

%% The source ends with its last lookup.
leave_source(Name, #{source := SourceName, owner := Owner}, #state{parts = Parts} = State) ->
    case Parts of
        #{SourceName := #{lookups := #{Owner := #{Name := _} = Own} = ByOwner} = Source} ->
            Keep = fun(Left) -> store(SourceName, Source#{lookups := Left}, State) end,
            if
                map_size(Own) > 1 -> Keep(ByOwner#{Owner := maps:remove(Name, Own)});
                map_size(ByOwner) > 1 -> Keep(maps:remove(Owner, ByOwner));
                true ->
                    grapevine_list:delete(map_get(list, Source)),
                    Sources = maps:remove(map_get(wanted, Source), State#state.sources),
                    Next = State#state{parts = maps:remove(SourceName, Parts), sources = Sources},
                    enqueue({{delete, []}, SourceName, none}, Next)
            end;
        #{} -> State
    end.

%% Parts

new_name() -> integer_to_binary(erlang:unique_integer([positive])).

handle(Name, State) -> {self(), State#state.table, Name}.

new_part(Name, #{owner := Owner} = Given, State) ->
    grapevine_part:new(handle(Name, State), monitor(process, Owner, [{tag, {owner, Name}}]), Given).

store(Name, Part, #state{parts = Parts} = State) -> State#state{parts = Parts#{Name => Part}}.

update(Name, Fun, State) ->
    case State#state.parts of
        #{Name := Part} -> store(Name, Fun(Part), State);
        #{} -> State
    end.

%% Delivers what can be delivered, and puts the part if it is due.
settle(Name, Unsettled, #state{session = Session, jobs = Jobs} = State) ->
    Part = grapevine_part:deliver(Unsettled),
    IsDue = Session =/= none andalso grapevine_part:body(Part) =/= none,
    Put = [{put, Name, none} || IsDue, not lists:member({put, Name, none}, Jobs)],
    store(Name, Part, State#state{jobs = Jobs ++ Put}).

remove(Name, Failure, From, State) ->
    case maps:take(Name, State#state.parts) of
        {#{monitor := Monitor, route := Route} = Part, Parts} ->
            demonitor(Monitor, [flush]),
            ets:delete(State#state.table, Name),
            _ = [grapevine_keys:delete(handle(Name, State), Keys) || #{keys := Keys} <- [Part]],
            _ = grapevine_part:finish(closed, pid_of(From), Part),
            Query = [Failure || Route =:= registrations],
            delete(Name, Part, Query, From, State#state{parts = Parts});
        error -> State
    end.

delete(Name, #{source := _} = Part, _, From, State) ->
    reply(From, ok, leave_source(Name, Part, State));
delete(_, #{is_deleted := true}, _, From, State) -> reply(From, ok, State);
delete(Name, _, Query, From, State) ->
    enqueue({{delete, Query}, Name, From}, limit(From, 0, State)).

%% All hosts see the failure, so it omits the exit reason, which can hold secrets.
failure(Reason, _) when Reason =:= normal; Reason =:= shutdown -> [];
failure({shutdown, _}, _) -> [];
failure(_, Who) -> ["?failure=its%20", Who, "%20process%20crashed"].

%% Jobs

limit(none, _, State) -> State;
limit(From, Extra, State) ->
    erlang:send_after(max(0, timeout(State) + Extra), self(), {stop_waiting, From}),
    State.

%% If the caller still waits for a job, it gets the same answer as without a stream.
stop_waiting(From, #state{jobs = Jobs, busy = Busy} = State) ->
    Detach = fun({What, Name, Own}) when Own =:= From -> {What, Name, none}; (Job) -> Job end,
    InTask = fun(_, {job, Job, Session}) -> {job, Detach(Job), Session}; (_, Task) -> Task end,
    case lists:keyfind(From, 3, [Job || {job, Job, _} <- maps:values(Busy)] ++ Jobs) of
        false -> State;
        Job ->
            Next = State#state{jobs = lists:map(Detach, Jobs), busy = maps:map(InTask, Busy)},
            conclude(Job, false, Next)
    end.

enqueue(Job, #state{stream = unused} = State) ->
    Starting = State#state{start_deadline = grapevine_time:deadline(?START_MS_MAX)},
    enqueue(Job, dispatch(stream, stream, reset(Starting)));
enqueue({What, _, {_, _} = From} = Job, #state{is_tried = false} = State) when What =/= ready ->
    Left = grapevine_time:left(State#state.start_deadline),
    erlang:send_after(Left, self(), {start_is_over, From}),
    State#state{jobs = State#state.jobs ++ [Job]};
enqueue(Job, State) -> State#state{jobs = State#state.jobs ++ [Job]}.

run_jobs(#state{is_running = false, is_tried = true, jobs = [Job | Jobs]} = State) ->
    run_jobs(run(Job, State#state{jobs = Jobs}));
run_jobs(#state{is_running = false, session = Session} = State) when Session =/= none ->
    State#state{failure = none, pause_ms = 20, has_waiting_parts = false};
run_jobs(State) -> State.

run({What, _, _} = Job, #state{session = none, failure = {refused, #{status := Status}}} = State)
when
    What =:= add orelse What =:= ready, Status =:= 400 orelse Status =:= 401 orelse Status =:= 403
->
    refuse(Job, State#state.failure, State);
run({ready, _, From}, #state{session = none, failure = Failure} = State) ->
    Error = unavailable("not connected: ~ts", [grapevine:format_error(Failure)]),
    reply(From, {error, Error}, State);
run({ready, _, From}, State) -> reply(From, ok, State);
run(Job, #state{session = none} = State) -> conclude(Job, State);
run({{delete, Query}, Name, _} = Job, State) ->
    send(Job, <<"DELETE">>, ["parts/", Name, Query], <<>>, State);
run({leave, Name, _} = Job, State) -> send(Job, <<"DELETE">>, ["parts/", Name], <<>>, State);
run({_, Name, _} = Job, State) ->
    Part = maps:get(Name, State#state.parts, #{}),
    case grapevine_part:body(Part) of
        none -> conclude(Job, State);
        Body ->
            #{route := Route} = Part,
            Query = ["?batches=1" || Route =:= subscriptions],
            Path = [atom_to_binary(Route), $/, Name, Query],
            Next = store(Name, Part#{is_put := true}, State),
            send(Job, <<"PUT">>, Path, grapevine_json:encode(Body), Next)
    end.

send(Job, Method, Path, Body, #state{session = Session} = State) ->
    Request = {Method, iolist_to_binary(["sessions/", Session, $/, Path]), Body, 0},
    dispatch(Request, {job, Job, Session}, State#state{is_running = true}).

job_done({leave, Name, _}, {ok, _}, _, State) when is_map_key(Name, State#state.parts) ->
    settle(Name, (map_get(Name, State#state.parts))#{is_deleted := true}, State);
job_done({_, Name, _} = Job, {ok, Answer}, _, State) ->
    conclude(Job, update(Name, fun(Part) -> grapevine_part:accepted(Answer, Part) end, State));
job_done({What, _, _} = Job, {error, {refused, #{status := Status}} = Error}, _, State) when
    What =:= add orelse What =:= put, Status < 500, Status =/= 401, Status =/= 404, Status =/= 429
->
    refuse(Job, Error, State);
job_done({What, _, _} = Job, {error, {refused, #{field := <<"path">>}} = Error}, _, State) when
    What =:= add; What =:= put
->
    % An unknown route ends only its part.
    refuse(Job, Error, State);
job_done(Job, {error, Error}, Session, #state{session = Session} = State) ->
    conclude(Job, drop(Error, State));
job_done(Job, {error, _}, _, State) -> conclude(Job, State).

conclude(Job, State) -> conclude(Job, State#state.session =/= none, State).

%% The caller of `add' also learns whether to expect an item, from the daemon or a saved list.
conclude({ready, _, From}, false, State) ->
    reply(From, {error, unavailable("the daemon does not answer", [])}, State);
conclude({{delete, _}, _, From}, _, State) -> reply(From, ok, State);
conclude({What, Name, From}, IsPut, State) ->
    case State#state.parts of
        #{Name := #{error := none, handle := Handle} = Part} when What =:= add ->
            IsWaiting = State#state.has_waiting_parts orelse not IsPut,
            ExpectsItem = IsPut orelse is_held(Part, State),
            reply(From, {ok, Handle, ExpectsItem}, State#state{has_waiting_parts = IsWaiting});
        #{Name := #{error := none}} -> reply(From, ok, State);
        #{Name := #{error := Error}} -> reply(From, {error, Error}, State);
        #{} -> reply(From, {error, closed}, State)
    end.

%% A part whose handle is known stays, with its error, until it is closed.
refuse({ready, _, From}, Error, State) -> reply(From, {error, Error}, State);
refuse({_, Name, From} = Job, Error, #state{parts = Parts} = State) ->
    case Parts of
        #{Name := #{lookups := _} = Source} ->
            Refuse = fun(Each, #state{jobs = Jobs} = Acc) ->
                Own = hd([Add || {add, Of, _} = Add <- Jobs, Of =:= Each] ++ [{put, Each, none}]),
                refuse(Own, Error, Acc#state{jobs = lists:delete(Own, Jobs)})
            end,
            lists:foldl(Refuse, erase_saved(Name, State), lookups_of(Source));
        #{Name := Part} -> reply(From, {error, Error}, end_refused(Job, Part, Error, State));
        #{} -> reply(From, {error, Error}, State)
    end.

end_refused({add, Name, {_, _}}, #{owner := Owner} = Part, Error, State) ->
    remove(Name, [], none, store(Name, grapevine_part:finish(Error, Owner, Part), State));
end_refused({_, Name, From}, Part, Error, State) ->
    Text = grapevine:format_error(Error),
    _ = [?LOG_LATER(error, "a part has ended: ~ts", [Text]) || From =:= none],
    ets:insert(State#state.table, {Name, {error, Error}}),
    Next = store(Name, grapevine_part:finish(Error, pid_of(From), Part), State),
    delete(Name, Part, [], none, Next).

pid_of({Pid, _}) -> Pid;
pid_of(none) -> none.

reply(none, _) -> ok;
reply(From, Result) -> gen_server:reply(From, Result).

reply(From, Result, State) ->
    reply(From, Result),
    State.
