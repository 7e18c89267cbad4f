%% @doc The client of a Grapevine daemon, which need not run yet. Processes can share a client.
%%
%% Subscriptions, lookups, registrations and handlers are its parts. A part ends with its owner,
%% which is the process that made it. Texts are UTF-8 binaries, and times are milliseconds.
-module(grapevine).

-export([child_spec/1, start_link/1, start/1, stop/1, ready/1, format_error/1]).
-export([request/3, request/4, publish/3, publish/4, publisher/1, ask/3, ask/4, serve/3]).
-export([subscribe/2, active/2, next/2, cursor/1, close/1]).
-export([register/3, report/2, report/3, wait_for_drain/2, drain/1, drain/2]).
-export([lookup/2, lookup/3, wait/3, instances/1, random/1, nearest/1, owner/2]).
-export([is_stale/1, pick/1, failed/2, call/2, call/3]).
-export([members/1, record/1, record/2, set_record/3, delete_record/2]).
-export([get/2, put/3, put/4, add/3, change_set/4, delete/2, entries/2]).
-export([follow/2, follow/3, followed/1, followed/2, text/3]).
-export_type([client/0, options/0, part/0, error/0, result/1, item/0, member/0, instance/0]).
-export_type([entry/0, health/0, query_result/0, drain_result/0, attempt/1]).

-include_lib("kernel/include/logger.hrl").

-import(grapevine_time, [now_ms/0]).
-import(grapevine_values, [escape/1, invalid/2]).

-type client() :: gen_server:server_ref().
-type options() :: #{
    name => atom() | gen_server:server_name(),
    url | state | token_file | overlay | ca => unicode:chardata(),
    token => unicode:chardata() | fun(() -> unicode:chardata()),
    timeout => pos_integer()
}.
-type part() :: {pid(), ets:table(), binary()}.
-type error() ::
    {refused, #{status := integer(), detail | cure | field := binary(), atom() => term()}}
    | {unavailable, #{message := binary(), was_sent := boolean()}}
    | {invalid, binary()}
    | {publish_failed, [grapevine_publisher:failure(), ...]}
    | closed | timeout | not_found | no_instance.
-type result() :: ok | {error, error()}.
-type result(Value) :: {ok, Value} | {error, error()}.
-type health() :: passing | warning | critical.
%% The README lists the keys of these maps.
-type item() :: #{type := atom(), atom() => term()}.
-type member() :: #{id := binary(), name := binary(), atom() => term()}.
-type instance() :: #{id := binary(), endpoint := binary(), url := binary(), atom() => term()}.
-type entry() :: #{key := binary(), value := binary() | undefined, atom() => term()}.
-type query_result() :: #{answers := [map()], missing := #{binary() => binary()}}.
-type drain_result() :: #{is_confirmed := boolean(), readers := [map()], behind := [map()]}.
-type attempt(Result) :: fun((instance(), TimeLeft :: timeout()) -> Result).

-define(IS_COUNT(N), (is_integer(N) andalso N >= 0 andalso N < 1 bsl 31)).
-define(IS_TIMEOUT(T), (T =:= infinity orelse ?IS_COUNT(T))).
% All libraries have these values: see clients/conformance/README.md.
-define(OWN_WRITE_MS_MAX, 1000).
-define(OWN_WRITE_CHECK_MS, 20).

%% The client

-spec child_spec(options()) -> supervisor:child_spec().
child_spec(Options) ->
    #{
        id => maps:get(name, Options, ?MODULE),
        start => {?MODULE, start_link, [grapevine_discovery:hide(Options)]},
        shutdown => 10000,
        modules => [grapevine_client]
    }.

%% @doc What is not given comes from GRAPEVINE_URL and so on, or from the daemon's files.
-spec start_link(options()) -> gen_server:start_ret().
start_link(#{name := Name} = Options) when is_atom(Name) ->
    start_link(Options#{name := {local, Name}});
start_link(Options) ->
    try {grapevine_discovery:settings(Options), Options} of
        {Settings, #{name := Name}} -> gen_server:start_link(Name, grapevine_client, Settings, []);
        {Settings, _} -> gen_server:start_link(grapevine_client, Settings, [])
    catch
        throw:Error -> {error, Error}
    end.

%% @doc For scripts and the shell: starts the application, and a client that stops with it.
-spec start(options()) -> supervisor:startchild_ret().
start(Options) ->
    then(application:ensure_all_started(grapevine), fun(_) ->
        supervisor:start_child(grapevine_sup, [grapevine_discovery:hide(Options)])
    end).

%% @doc Flushes its publishers, closes all parts, and ends the client if it is running.
-spec stop(client()) -> ok.
stop(Client) ->
    try gen_server:stop(Client)
    catch exit:noproc -> ok; exit:{Reason, _} when Reason =:= normal; Reason =:= noproc -> ok
    end.

%% @doc Waits until the daemon has all parts of the client.
-spec ready(client()) -> result().
ready(Client) -> repeat(Client, ready, now_ms()).

-spec format_error(error()) -> binary().
format_error({refused, #{detail := Detail, cure := <<>>}}) -> Detail;
format_error({refused, #{detail := Detail, cure := Cure}}) -> <<Detail/binary, "; ", Cure/binary>>;
format_error({unavailable, #{message := Message}}) -> Message;
format_error({invalid, Message}) -> Message;
format_error({publish_failed, [#{first := First, last := Last, error := Why} = Failure | _]}) ->
    Verb = if map_get(was_sent, Failure) -> "may not have been"; true -> "were not" end,
    Events = io_lib:format("the events ~b to ~b ~s published: ", [First, Last, Verb]),
    iolist_to_binary([Events, format_error(Why)]);
format_error(Word) -> atom_to_binary(Word).

%% @doc Any route, with JSON both ways. A path without a leading / is below the overlay.
-spec request(client(), atom(), iodata()) -> result(grapevine_json:json()).
request(Client, Method, Path) -> request(Client, Method, Path, null).

-spec request(client(), atom(), iodata(), grapevine_json:json()) -> result(grapevine_json:json()).
request(Client, Method, Path, Body) -> request(Client, Method, Path, Body, 0, now_ms()).

%% Events and queries

-spec publish(client(), binary(), iodata()) -> result(Id :: binary()).
publish(Client, Topic, Payload) -> publish(Client, Topic, Payload, []).

%% @doc Subscribers get it after the events with these ids. Waits while a member cannot keep up.
-spec publish(client(), binary(), iodata(), After :: [binary()]) -> result(Id :: binary()).
publish(Client, Topic, Payload, After) ->
    case is_list(After) andalso lists:all(fun is_text/1, [Topic | After]) of
        true ->
            Path = grapevine_values:event_path(to_binary(Topic), lists:map(fun to_binary/1, After)),
            Answer = post_events(Client, request, Path, {binary, iolist_to_binary(Payload)}),
            map(Answer, fun(#{<<"id">> := Id}) -> Id end);
        false -> {error, invalid("the topic and each id must be a binary in UTF-8", [])}
    end.

is_text(Term) ->
    is_atom(Term) orelse (is_binary(Term) andalso unicode:characters_to_binary(Term) =:= Term).

to_binary(Atom) when is_atom(Atom) -> atom_to_binary(Atom);
to_binary(Binary) -> Binary.

%% @doc Starts a `grapevine_publisher', which is much faster for many events.
-spec publisher(client()) -> result(pid()).
publisher(Client) ->
    Post = fun(Pid, Path, Body) -> post_events(Pid, publication, Path, Body) end,
    grapevine_client:call(Client, {publisher, Post}).

%% A `publication' is the request of a publisher, which has its own rule for the status 429.
post_events(Client, Kind, Path, Body) ->
    Begun = now_ms(),
    % An earlier subscription must get these events.
    case repeat(Client, parts_ready, Begun) of
        ok -> unknown_outcome(repeat(Client, {Kind, {<<"POST">>, Path, Body, 0}}, Begun));
        Error -> Error
    end.

%% @doc Follows `topics', `members', `records', `keys' and `services'. With none: all events.
%% A list means those topics. Empty lists alone are refused.
-spec subscribe(client(), #{atom() => term()} | [binary()]) -> result(part()).
subscribe(Client, Topics) when is_list(Topics) -> subscribe(Client, #{topics => Topics});
subscribe(_, #{state := _}) -> {error, invalid("there is no option state; use keys", [])};
subscribe(Client, Options) ->
    Has = fun(Key) -> not lists:member(maps:get(Key, Options, false), [false, []]) end,
    Wanted = (maps:without([keys, from_oldest | [cursor || not has_cursor(Options)]], Options))#{
        events => Has(topics) orelse not lists:any(Has, [members, records, keys, services]),
        state => maps:get(keys, Options, []),
        from => case Has(from_oldest) of true -> oldest; false -> now end
    },
    HasList = lists:member([], maps:values(maps:with([topics, keys, services], Options))),
    case HasList andalso not lists:any(Has, [topics, members, records, keys, services]) of
        true ->
            Cure = "name something, or '>' for all topics",
            {error, invalid("the lists of the subscription are empty; ~s", [Cure])};
        false -> add_part(Client, #{route => subscriptions}, Wanted)
    end.

has_cursor(Options) -> not lists:member(maps:get(cursor, Options, <<>>), [<<>>, undefined]).

%% @doc Lets the part send `Count' more messages `{grapevine, Part, Item}' to its owner. The last
%% one is followed by `{grapevine_passive, Part}'.
-spec active(part(), non_neg_integer()) -> result().
active(Part, Count) when ?IS_COUNT(Count) -> call_part(Part, {active, Count}).

%% @doc Takes the next item without a message.
-spec next(part(), timeout()) -> result(item()).
next(Part, Timeout) when ?IS_TIMEOUT(Timeout) -> call_part(Part, {wait, next, Timeout}).

%% @doc The position after all items that were sent, even if they are still in your mailbox.
-spec cursor(part()) -> result(binary()).
cursor(Subscription) -> call_part(Subscription, cursor).

-spec close(part()) -> ok.
close(Part) ->
    _ = call_part(Part, close),
    ok.

-spec ask(client(), binary(), iodata()) -> result(query_result()).
ask(Client, Name, Payload) -> ask(Client, Name, Payload, #{}).

%% @doc Asks all members, or those that match conditions such as `<<"dc=fra">>'.
-spec ask(client(), binary(), iodata(), #{where => [binary()], timeout => pos_integer()}) ->
    result(query_result()).
ask(_, _, _, #{filter := _}) -> {error, invalid("there is no option filter; use where", [])};
ask(Client, Name, Payload, Options) ->
    Timeout = maps:get(timeout, Options, 2000),
    Body = (maps:without([where, timeout], Options))#{
        name => Name, payload_base64 => to_base64(Payload),
        filter => maps:get(where, Options, []), timeout_ms => Timeout
    },
    Answer = request(Client, post, "queries", Body, Timeout, now_ms()),
    map(Answer, fun grapevine_values:query_result/1).

%% @doc Answers the queries of this name, each in a new process.
-spec serve(client(), binary(), fun((#{sender := binary(), payload := binary()}) -> iodata())) ->
    result(part()).
serve(Client, Name, Fun) when is_function(Fun, 1) ->
    Answer = fun(Pid, #{id := Id} = Query) ->
        Body = #{payload_base64 => to_base64(Fun(maps:with([sender, payload], Query)))},
        case request(Pid, post, ["queries/", escape(Id), "/answer"], Body) of
            {ok, _} -> ok;
            % Another application was faster, or nobody waits.
            {error, {refused, #{status := 404}}} -> ok;
            {error, Why} -> ?LOG_ERROR("grapevine: an answer is lost: ~ts", [format_error(Why)])
        end
    end,
    add_part(Client, #{route => handlers, answer => Answer}, #{name => Name}).

%% Services

%% @doc Lists an instance while its owner lives. The options are the fields of the HTTP API.
-spec register(client(), binary(), #{atom() => term()}) -> result(part()).
register(Client, Name, Options) when is_binary(Name) ->
    add_part(Client, #{route => registrations}, Options#{name => Name}).

-spec report(part(), health()) -> result().
report(Registration, Status) -> report(Registration, Status, <<>>).

%% @doc Sets its health until the next report. While it is critical it is in no list.
-spec report(part(), health(), Output :: binary()) -> result().
report(Registration, Status, Output) ->
    Health = #{status => Status, output => Output},
    case lists:member(Status, [passing, warning, critical]) andalso is_binary(Output) of
        true -> then(encode(Health), fun(_) -> call_part(Registration, {report, Health}) end);
        false -> {error, invalid("report passing, warning or critical, and a binary", [])}
    end.

%% @doc Waits until an operator asks the instance to end, or deregisters it.
-spec wait_for_drain(part(), timeout()) -> result().
wait_for_drain(Registration, Timeout) when ?IS_TIMEOUT(Timeout) ->
    call_part(Registration, {wait, drain, Timeout}).

-spec drain(part()) -> result(drain_result()).
drain(Registration) -> drain(Registration, #{}).

%% @doc Leaves all lists, then waits at most `timeout' until the readers of the service have the
%% new list. With `wait' it waits that long instead, and asks nobody.
-spec drain(part(), #{timeout | wait => non_neg_integer()}) -> result(drain_result()).
drain(Registration, #{wait := Wait}) when ?IS_COUNT(Wait) ->
    grapevine_drain:fixed(Registration, Wait);
drain(Registration, Options) when not is_map_key(wait, Options) ->
    case maps:get(timeout, Options, 30000) of
        Timeout when ?IS_TIMEOUT(Timeout) -> grapevine_drain:readers(Registration, Timeout);
        _ -> {error, invalid("the timeout must be from 0 to 2^31 - 1 milliseconds", [])}
    end.

-spec lookup(client(), binary()) -> result(part()).
lookup(Client, Name) -> lookup(Client, Name, #{}).

%% @doc Keeps a copy of the available instances that have all the `tags'. Equal lookups share it.
-spec lookup(client(), binary(), #{atom() => term()}) -> result(part()).
lookup(Client, Name, Options) ->
    Tags = maps:get(tags, Options, []),
    Set = if is_list(Tags) -> lists:usort(Tags); true -> Tags end,
    add_part(Client, #{route => lookups}, Options#{name => Name, tags => Set}).

%% @doc Whether the copy may be out of date: the daemon is away or silent, or the part has ended.
-spec is_stale(part()) -> boolean().
is_stale(Part) ->
    case grapevine_list:read(Part) of
        {ok, List} -> grapevine_list:is_stale(List);
        {error, _} -> not grapevine_keys:is_current(Part)
    end.

%% @doc Picks by weight among those that have not failed in the last 10 seconds, unless all have.
-spec pick(part()) -> result(instance()).
pick(Lookup) -> grapevine_call:pick(Lookup).

%% @doc Makes `pick' and `call' of all equal lookups avoid the instance for 10 seconds.
-spec failed(part(), instance()) -> ok.
failed(Lookup, Instance) -> grapevine_call:failed(Lookup, Instance).

-spec call(part(), attempt(Result)) -> Result | {error, error()}.
call(Lookup, Fun) -> call(Lookup, Fun, #{}).

%% @doc Gives a picked instance and the remaining time to `Fun', and returns its last result. Tries
%% another after `{error, {not_sent, _}}', and if idempotent also after `{error, {no_answer, _}}'.
-spec call(part(), attempt(Result), #{is_idempotent => boolean(), timeout => timeout()}) ->
    Result | {error, error()}.
call(Lookup, Fun, Options) when is_function(Fun, 2) ->
    IsValid = fun
        ({timeout, Timeout}) -> ?IS_TIMEOUT(Timeout);
        ({Key, Value}) -> Key =:= is_idempotent andalso is_boolean(Value)
    end,
    case lists:all(IsValid, maps:to_list(Options)) of
        true -> grapevine_call:call(Lookup, Fun, Options);
        false -> {error, invalid("give only a boolean is_idempotent and a timeout", [])}
    end.

%% @doc Waits for at least `Count' instances.
-spec wait(part(), non_neg_integer(), timeout()) -> result().
wait(Lookup, Count, Timeout) when ?IS_COUNT(Count), ?IS_TIMEOUT(Timeout) ->
    call_part(Lookup, {wait, {count, Count}, Timeout}).

-spec instances(part()) -> result([instance()]).
instances(Lookup) ->
    Read = fun(List) -> grapevine_list:instances(chosen, List) end,
    case then(grapevine_list:use(Lookup), Read) of
        changed -> instances(Lookup);
        Result -> Result
    end.

%% @doc Picks by weight.
-spec random(part()) -> result(instance()).
random(Lookup) -> pick(instances(Lookup), fun grapevine_pick:random/1).

%% @doc Picks among those on the host with the shortest round trip.
-spec nearest(part()) -> result(instance()).
nearest(Lookup) -> pick(instances(Lookup), fun grapevine_pick:nearest/1).

%% @doc The same as `grapevine owners KEY --service NAME', in every language.
-spec owner(part(), binary()) -> result(instance()).
owner(Lookup, Key) -> grapevine_list:owner(Lookup, Key).

pick({ok, []}, _) -> {error, no_instance};
pick(Result, Fun) -> map(Result, Fun).

%% Members, records and the shared map

-spec members(client()) -> result([member()]).
members(Client) ->
    Read = fun(#{<<"members">> := All}) -> lists:map(fun grapevine_values:member/1, All) end,
    map(request(Client, get, "members"), Read).

-spec record(client()) -> result(#{binary() => binary()}).
record(Client) -> read_record(Client, "record").

%% @doc The record of the member with this name or id.
-spec record(client(), binary()) -> result(#{binary() => binary()}).
record(Client, Member) -> read_record(Client, ["members/", escape(Member), "/record"]).

read_record(Client, Path) ->
    map(request(Client, get, Path), fun(#{<<"items">> := All}) -> grapevine_values:record(All) end).

-spec set_record(client(), binary(), binary()) -> result().
set_record(Client, Key, Value) ->
    then(request(Client, put, ["record/", escape(Key)], #{value => Value}), fun(_) -> ok end).

-spec delete_record(client(), binary()) -> result().
delete_record(Client, Key) -> deleted(request(Client, delete, ["record/", escape(Key)])).

-spec get(client(), binary()) -> result(entry()).
get(Client, Key) ->
    Begun = now_ms(),
    then(read_key(Client, Key, [], Begun), fun(First) -> whole(Client, First, Begun) end).

read_key(Client, Key, Query, Begun) ->
    case exchange(Client, <<"GET">>, [key_path(Key), Query], <<>>, 0, Begun) of
        {error, {refused, #{status := 404, field := <<"key">>}}} -> {error, not_found};
        Result -> then(Result, fun grapevine_values:raw_entry/1)
    end.

key_path(Key) -> <<"state/", (escape(Key))/binary, "?raw=1">>.

%% Reads the further pages of a set, which can be deleted or replaced meanwhile.
whole(Client, #{elements := Some, element_count := All} = First, Begun) when length(Some) < All ->
    pages(Client, First, [], Begun);
whole(_, Entry, _) -> {ok, Entry}.

pages(Client, #{key := Key, elements := [_ | _] = Page}, Pages, Begun) ->
    Next = read_key(Client, Key, ["&elements_after=", escape(lists:last(Page))], Begun),
    then(Next, fun(Entry) -> pages(Client, Entry, [Page | Pages], Begun) end);
pages(_, #{elements := []} = Last, Pages, _) ->
    All = lists:append(lists:reverse(Pages)),
    {ok, Last#{elements := All, element_count := length(All)}};
pages(_, Replacement, _, _) -> {ok, Replacement}.

-spec put(client(), binary(), iodata()) -> result(entry()).
put(Client, Key, Value) -> put(Client, Key, Value, #{}).

%% @doc Waits up to a second until the followed keys of this client have the value.
-spec put(client(), binary(), iodata(), #{ttl_ms => pos_integer()}) -> result(entry()).
put(Client, Key, Value, #{ttl_ms := Ttl} = Options) when is_integer(Ttl), map_size(Options) =:= 1 ->
    put_value(Client, Key, iolist_to_binary(Value), ["&ttl_ms=", integer_to_binary(Ttl)]);
put(Client, Key, Value, Options) when Options =:= #{} ->
    put_value(Client, Key, iolist_to_binary(Value), []);
put(_, _, _, _) -> {error, invalid("the only option is ttl_ms, which is an integer", [])}.

put_value(Client, Key, Value, Query) ->
    Begun = now_ms(),
    Path = ["state/", escape(Key), "?with_value=0", Query],
    map(exchange(Client, <<"PUT">>, Path, {binary, Value}, 0, Begun), fun(Json) ->
        Entry = (grapevine_values:entry(Json))#{value := Value},
        case grapevine_client:call(Client, {copies_of, Key}) of
            {ok, [_ | _] = Copies} ->
                Deadline = now_ms() + min(?OWN_WRITE_MS_MAX, time_left(Client, Begun)),
                wait_for_copies(Copies, Key, map_get(version, Entry), Deadline);
            _ -> ok
        end,
        Entry
    end).

wait_for_copies([], _, _, _) -> ok;
wait_for_copies([{Client, _, _} = Copy | Others] = Copies, Key, Version, Deadline) ->
    Wait = {wait, {version, Key, Version}, min(?OWN_WRITE_CHECK_MS, grapevine_time:left(Deadline))},
    IsBehind = grapevine_keys:is_current(Copy) andalso call_part(Copy, Wait) =:= {error, timeout},
    % Versions have no order, and the copy may have skipped this one.
    Read = {request, {<<"GET">>, key_path(Key), <<>>, {until, Deadline}}},
    Latest =
        IsBehind andalso now_ms() < Deadline andalso
            then(grapevine_client:call(Client, Read), fun grapevine_values:raw_entry/1),
    case Latest of
        false -> wait_for_copies(Others, Key, Version, Deadline);
        {ok, #{version := Present}} -> wait_for_copies(Copies, Key, Present, Deadline);
        {error, {refused, #{status := 404, field := <<"key">>}}} ->
            wait_for_copies(Copies, Key, absent, Deadline);
        % The write has succeeded, so a failed read ends only this wait.
        _ -> ok
    end.

%% @doc Changes a counter.
-spec add(client(), binary(), integer()) -> result(entry()).
add(Client, Key, Amount) when Amount < 0 -> on_key(Client, put, Key, #{subtract => -Amount});
add(Client, Key, Amount) -> on_key(Client, put, Key, #{add => Amount}).

-spec change_set(client(), binary(), Add :: [binary()], Remove :: [binary()]) -> result(entry()).
change_set(Client, Key, Add, Remove) ->
    on_key(Client, put, Key, #{elements_add => Add, elements_remove => Remove}).

-spec delete(client(), binary()) -> result().
delete(Client, Key) -> deleted(request(Client, delete, ["state/", escape(Key)])).

%% @doc All keys of the shared map that begin with `Prefix', sorted.
-spec entries(client(), binary()) -> result([entry()]).
entries(Client, Prefix) -> entries(Client, Prefix, <<>>, [], now_ms()).

entries(Client, _, null, Pages, Begun) ->
    Add = fun
        (First, {ok, Later}) ->
            case whole(Client, First, Begun) of
                {error, not_found} -> {ok, Later};
                Result -> map(Result, fun(Entry) -> [Entry | Later] end)
            end;
        (_, Error) -> Error
    end,
    lists:foldr(Add, {ok, []}, lists:append(lists:reverse(Pages)));
entries(Client, Prefix, After, Pages, Begun) ->
    Path = ["state?raw=1&limit=1000&prefix=", escape(Prefix), "&after=", escape(After)],
    Answer = exchange(Client, <<"GET">>, Path, <<>>, 0, Begun),
    then(then(Answer, fun grapevine_values:raw_page/1), fun({Page, Next}) ->
        entries(Client, Prefix, Next, [Page | Pages], Begun)
    end).

-spec follow(client(), binary()) -> result(part()).
follow(Client, Prefix) -> follow(Client, Prefix, #{}).

%% @doc Waits for the present keys that begin with `Prefix', and keeps a copy of them current. Each
%% of its items has the `changes' since the item before.
-spec follow(client(), binary(), #{atom() => term()}) -> result(part()).
follow(Client, Prefix, Options) ->
    Kind = #{route => keys, keys => grapevine_keys:new(Prefix)},
    case add_part(Client, Kind, Options#{prefix => Prefix}) of
        {error, timeout} ->
            Text = "no keys have arrived; check that the daemon runs",
            {error, grapevine_values:unavailable(Text, [])};
        Result -> Result
    end.

%% @doc All entries of the copy, sorted.
-spec followed(part()) -> result([entry()]).
followed(Keys) -> grapevine_keys:entries(Keys).

%% @doc A key outside the prefix is the error `invalid'.
-spec followed(part(), binary()) -> result(entry()).
followed(Keys, Key) when is_binary(Key) -> grapevine_keys:get(Keys, Key).

%% @doc The value in the copy, or `Default' if the key has none.
-spec text(part(), binary(), Default) -> result(binary() | Default).
text(Keys, Key, Default) ->
    case followed(Keys, Key) of
        {ok, #{value := Value}} when is_binary(Value) -> {ok, Value};
        {error, Reason} when Reason =/= not_found -> {error, Reason};
        _ -> {ok, Default}
    end.

on_key(Client, Method, Key, Body) ->
    map(request(Client, Method, ["state/", escape(Key)], Body), fun grapevine_values:entry/1).

deleted({error, {refused, #{status := 404, field := <<"key">>}}}) -> ok;
deleted(Result) -> then(Result, fun(_) -> ok end).

%% Calls. Arguments are checked here, so that a wrong one cannot crash the client.

add_part(Client, Kind, Options) ->
    Local = maps:merge(#{owner => self(), active => 0}, maps:with([owner, active], Options)),
    Wanted = maps:without([owner, active], Options),
    case {encode(Wanted), Local} of
        {{ok, _}, #{owner := Owner, active := Count}} when is_pid(Owner), ?IS_COUNT(Count) ->
            Begun = now_ms(),
            Given = maps:merge(Local, Kind#{wanted => Wanted}),
            added(Kind, grapevine_client:call(Client, {add, Given}), Begun);
        {{ok, _}, _} -> {error, invalid("owner must be a pid, and active a count", [])};
        {Error, _} -> Error
    end.

added(#{route := lookups}, {ok, {Client, _, _} = Lookup, true}, Begun) ->
    % After the timeout the lookup is empty, as it is while the daemon is away.
    _ = wait(Lookup, 0, time_left(Client, Begun)),
    {ok, Lookup};
added(#{route := keys}, {ok, {Client, _, _} = Keys, _}, Begun) ->
    _ = call_part(Keys, {wait, values, time_left(Client, Begun)}),
    case call_part(Keys, {wait, problem, 0}) of
        ok -> {ok, Keys};
        Error -> _ = call_part(Keys, abandon), Error
    end;
added(_, {ok, Part, _IsPut}, _) -> {ok, Part};
added(_, Error, _) -> Error.

request(Client, Method, Path, Body, Extra, Begun) when ?IS_COUNT(Extra) ->
    [Verb, Target] = [string:uppercase(atom_to_binary(Method)), iolist_to_binary(Path)],
    case re:run([Verb, $\s, Target], "^[A-Z]+ [!-~]+\\z") of
        nomatch -> {error, invalid("the method must be a word, and the path percent-encoded", [])};
        {match, _} ->
            then(encode(Body), fun(Text) -> exchange(Client, Verb, Target, Text, Extra, Begun) end)
    end.

exchange(Client, Verb, Path, Body, Extra, Begun) ->
    unknown_outcome(repeat(Client, {request, {Verb, iolist_to_binary(Path), Body, Extra}}, Begun)).

%% With 504 the daemon does not know whether it has made the change. That is no refusal.
unknown_outcome({error, {refused, #{status := 504}} = Error}) ->
    {error, {unavailable, #{message => format_error(Error), was_sent => true}}};
unknown_outcome(Result) -> Result.

%% Repeats a call until the timeout, while that cannot repeat its effect.
repeat(Client, Call, Begun) -> repeat(Client, Call, Begun, 20, false).

repeat(Client, Call, Begun, Pause, Had401) ->
    Result = grapevine_client:call(Client, shortened(Call, now_ms() - Begun)),
    Least = least_pause(Result, Call, Had401),
    case Least =/= never andalso pause(Client, Begun, max(Pause, Least)) of
        true -> repeat(Client, Call, Begun, min(2 * Pause, 500), Had401 orelse is_401(Result));
        false -> Result
    end.

shortened({_, {Verb, Path, Body, Extra}}, Spent) ->
    {request, {Verb, Path, Body, Extra - Spent}};
shortened(Ready, Spent) -> {Ready, -Spent}.

%% Returns whether there is time for another attempt.
pause(Client, Begun, Pause) ->
    time_left(Client, Begun) > Pause andalso
        begin timer:sleep(Pause), time_left(Client, Begun) > 0 end.

time_left(Client, Begun) ->
    case grapevine_client:call(Client, timeout) of
        {ok, Timeout} -> grapevine_time:left(Begun + Timeout);
        {error, closed} -> 0
    end.

least_pause({error, {refused, #{status := 401}}}, _, false) -> 0;
least_pause({error, {refused, #{status := 429}}}, {publication, _}, _) -> never;
least_pause({error, {refused, #{status := Code} = Why}}, _, _) when Code =:= 429; Code =:= 503 ->
    maps:get(retry_after_ms, Why, 0);
least_pause({error, {unavailable, #{was_sent := false}}}, _, _) -> 0;
least_pause({error, {unavailable, _}}, {request, {<<"GET">>, _, _, _}}, _) -> 0;
least_pause(_, _, _) -> never.

is_401({error, {refused, #{status := 401}}}) -> true;
is_401(_) -> false.

call_part({Client, _, Name}, Request) -> grapevine_client:call(Client, {part, Name, Request}).

encode(null) -> {ok, <<>>};
encode(Body) ->
    try {ok, grapevine_json:encode(Body)}
    catch throw:Error -> {error, Error}
    end.

to_base64(Data) -> base64:encode(iolist_to_binary(Data)).

then({ok, Value}, Fun) -> Fun(Value);
then({error, _} = Error, _) -> Error.

map(Result, Fun) -> then(Result, fun(Value) -> {ok, Fun(Value)} end).
