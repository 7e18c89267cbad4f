%% What the conformance scenarios cannot see. The daemons are real.
-module(grapevine_tests).

-include_lib("eunit/include/eunit.hrl").
-include_lib("kernel/include/file.hrl").

-export([log/2]).

-define(PATIENCE_MS, 40000).

json_test() ->
    Term = #{<<"é\n\"\\"/utf8>> => [null, true, -2, 1.5, 1.0e30, <<0>>, #{}, []]},
    ?assertEqual(Term, grapevine_json:decode(grapevine_json:encode(Term))),
    Text = <<" [ \"\\ud83d\\ude00\\u00e9\\/\\t\" , 1e+2 , -1.5E-1 ] ">>,
    ?assertEqual([<<"😀é/\t"/utf8>>, 100.0, -0.15], grapevine_json:decode(Text)),
    Wrong = [<<>>, <<"[1,]">>, <<"{\"a\":1,}">>, <<"1 2">>, <<"\"a">>, <<"\"\\ud83d\"">>],
    [?assertError(_, grapevine_json:decode(Each)) || Each <- Wrong].

a_raw_value_must_have_its_stated_size_test() ->
    Head = <<"{\"type\": \"value\", \"value_bytes\": 2}">>,
    Read = fun(Rest) -> grapevine_values:raw_entry(iolist_to_binary([Head, Rest])) end,
    ?assertMatch({ok, #{value := <<"a\n">>}}, Read("\na\n")),
    [?assertMatch({error, {unavailable, _}}, Read(Rest)) || Rest <- ["", "\na", "\nabc"]].

an_outbox_is_bounded_test() ->
    Fill = fun Fill(Entry, Outbox) ->
        case grapevine_outbox:add(Entry, Outbox) of
            {ok, Next} -> Fill(Entry, Next);
            full -> {grapevine_outbox:added_count(Outbox), grapevine_outbox:take(Outbox)}
        end
    end,
    Empty = grapevine_outbox:new(),
    ?assertMatch({16384, {1024, _, _}}, Fill(<<0:64/unit:8>>, Empty)),
    ?assertMatch({1024, {128, _, _}}, Fill(<<0:1024/unit:8>>, Empty)),
    All = [#{first => N, last => N, error => x, was_sent => false} || N <- lists:seq(0, 2048, 2)],
    Failed = lists:foldl(fun grapevine_outbox:add_failure/2, Empty, All),
    {Kept, _} = grapevine_outbox:take_failures(Failed),
    ?assertMatch(#{first := 2046, last := 2048, was_sent := true}, lists:last(Kept)).

a_blocked_log_keeps_1024_lines_and_a_note_test() ->
    Test = self(),
    grapevine_log:later(fun() -> Test ! {writer, self()}, timer:sleep(infinity) end),
    {writer, Writer} = message(),
    [grapevine_log:later(fun() -> ok end) || _ <- lists:seq(1, 1026)],
    ?assertEqual({message_queue_len, 1025}, process_info(Writer, message_queue_len)),
    exit(Writer, kill).

daemon_test_() ->
    Tests = [
        fun credit_limits_the_mailbox/1, fun a_lookup_without_credit_keeps_one_item/1,
        fun parts_end_with_their_owner/1, fun stop_leaves_nothing/1,
        fun wrong_arguments_do_not_end_the_client/1, fun a_handler_answers_64_at_a_time/1,
        fun a_handler_can_stop_its_client/1, fun eight_connections_stay/1,
        fun the_token_is_hidden/1, fun dropped_lookups_keep_no_memory/1,
        fun a_refusal_ends_all_equal_lookups/1, fun a_killed_caller_ends_only_its_waiting/1,
        fun the_timeout_bounds_each_call/1, fun only_a_sound_saved_list_is_used/1,
        fun a_publisher_flushes_and_ends_with_its_owner/1, fun a_list_means_those_topics/1,
        fun a_log_handler_can_publish_during_an_outage/1, fun a_huge_request_is_refused/1,
        fun a_partly_written_request_is_repeated/1,
        fun a_key_that_came_and_went_between_two_reports_is_no_change/1
    ],
    Start = fun() ->
        ok = logger:set_primary_config(level, critical),
        {ok, Group} = grapevine_group:start_link(1),
        Group
    end,
    Each = fun(Group) ->
        [{spawn, {timeout, 120, {with, #{state => hd(grapevine_group:states(Group))}, [Test]}}}
         || Test <- Tests]
    end,
    {setup, Start, fun grapevine_group:stop/1, Each}.

a_publisher_flushes_and_ends_with_its_owner(Options) ->
    {ok, Client} = grapevine:start_link(Options),
    {ok, Events} = grapevine:subscribe(Client, #{}),
    spawn_monitor(fun() ->
        {ok, Own} = grapevine:publisher(Client),
        {error, {invalid, _}} = grapevine_publisher:publish(Own, binary:copy(<<"t">>, 129), ""),
        [ok = grapevine_publisher:publish(Own, <<"t">>, [N]) || N <- "abcdef"],
        exit(Own)
    end),
    {'DOWN', _, process, _, Publisher} = message(),
    monitor(process, Publisher),
    ?assertMatch({'DOWN', _, process, Publisher, _}, message()),
    [{ok, #{payload := <<N>>}} = grapevine:next(Events, ?PATIENCE_MS) || N <- "abcdef"].

a_key_that_came_and_went_between_two_reports_is_no_change(Options) ->
    {ok, Client} = grapevine:start_link(Options),
    {ok, Keys} = grapevine:follow(Client, <<"brief/">>),
    {ok, _} = grapevine:put(Client, <<"brief/gone">>, ""),
    ok = grapevine:delete(Client, <<"brief/gone">>),
    {ok, Kept} = grapevine:put(Client, <<"brief/kept">>, ""),
    until(fun() -> grapevine:followed(Keys) =:= {ok, [Kept]} end),
    ?assertMatch({ok, #{changes := [#{entry := Kept}]}}, grapevine:next(Keys, 0)),
    ?assertEqual({error, timeout}, grapevine:next(Keys, 0)).

a_list_means_those_topics(Options) ->
    {ok, Client} = grapevine:start_link(Options),
    {ok, Events} = grapevine:subscribe(Client, [<<"a">>]),
    [{ok, _} = grapevine:publish(Client, Topic, "") || Topic <- [<<"other">>, <<"a">>]],
    ?assertMatch({ok, #{topic := <<"a">>}}, grapevine:next(Events, ?PATIENCE_MS)).

%% The callback of a handler of `logger'.
log(#{meta := #{mfa := {Module, _, _}}}, #{config := Handle}) -> Handle(Module).

a_log_handler_can_publish_during_an_outage(_) ->
    {ok, Client} = grapevine:start_link(#{state => "/dev/null", timeout => 200}),
    {ok, Publisher} = grapevine:publisher(Client),
    Test = self(),
    Fill = fun(_) -> grapevine_publisher:publish(Publisher, <<"logs">>, <<0:(8 bsl 20)>>) end,
    Handle = fun(Module) -> Test ! {Module, lists:map(Fill, [1, 2, 3])} end,
    Modules = [grapevine_client, grapevine_publisher],
    ok = logger:add_handler(to_bus, ?MODULE, #{config => Handle}),
    ok = logger:set_module_level(Modules, warning),
    try
        {ok, _} = grapevine:subscribe(Client, #{}),
        [receive {Each, Results} -> ?assertEqual([ok, ok, ok], Results) end || Each <- Modules]
    after
        logger:unset_module_level(Modules),
        logger:remove_handler(to_bus)
    end,
    grapevine:stop(Client).

a_huge_request_is_refused(Options) ->
    {ok, Client} = grapevine:start_link(Options),
    ?assertMatch({error, {refused, _}}, grapevine:publish(Client, <<"t">>, <<0:(64 bsl 20)>>)).

a_partly_written_request_is_repeated(#{state := State}) ->
    Path = filename:join(State, "cut"),
    {ok, Listener} = gen_tcp:listen(0, [{ifaddr, {local, Path}}, {active, false}]),
    {ok, Client} = grapevine:start_link(#{url => ["unix:", Path], overlay => "o"}),
    spawn_link(fun() -> grapevine:publish(Client, <<"t">>, <<0:(8 bsl 20)>>) end),
    [
        begin
            {ok, Socket} = gen_tcp:accept(Listener, ?PATIENCE_MS),
            {ok, "POST"} = gen_tcp:recv(Socket, 4),
            gen_tcp:close(Socket)
        end
     || _ <- [first, again]
    ],
    grapevine:stop(Client).

credit_limits_the_mailbox(Options) ->
    {ok, Client} = grapevine:start_link(Options),
    {ok, Slow} = grapevine:subscribe(Client, #{active => 2}),
    {ok, Fast} = grapevine:subscribe(Client, #{}),
    ?assertEqual({error, timeout}, grapevine:next(Fast, 0)),
    [{ok, _} = grapevine:publish(Client, <<"t">>, [N]) || N <- "abcd"],
    [{ok, #{payload := <<N>>}} = grapevine:next(Fast, ?PATIENCE_MS) || N <- "abcd"],
    {grapevine, Slow, #{payload := <<"a">>, cursor := AfterFirst}} = message(),
    {grapevine, Slow, #{payload := <<"b">>}} = message(),
    ?assertEqual({grapevine_passive, Slow}, message()),
    {ok, AfterSecond} = grapevine:cursor(Slow),
    ?assertEqual({messages, []}, process_info(self(), messages)),
    ok = grapevine:active(Slow, 1),
    ?assertMatch({grapevine, Slow, #{payload := <<"c">>}}, message()),
    [
        begin
            {ok, Again} = grapevine:subscribe(Client, #{cursor => Cursor}),
            ?assertMatch({ok, #{payload := Next}}, grapevine:next(Again, ?PATIENCE_MS))
        end
     || {Cursor, Next} <- [{AfterFirst, <<"b">>}, {AfterSecond, <<"c">>}]
    ].

a_lookup_without_credit_keeps_one_item(Options) ->
    {ok, Client} = grapevine:start_link(Options),
    {ok, Lookup} = grapevine:lookup(Client, <<"few">>),
    [
        begin
            {ok, _} = grapevine:register(Client, <<"few">>, #{port => Port}),
            ok = grapevine:wait(Lookup, Port, ?PATIENCE_MS)
        end
     || Port <- [1, 2, 3]
    ],
    ok = grapevine:active(Lookup, 5),
    ?assertMatch({grapevine, Lookup, #{instances := [_, _, _]}}, message()).

parts_end_with_their_owner(Options) ->
    {ok, Client} = grapevine:start_link(Options),
    [
        begin
            Owner = spawn(timer, sleep, [infinity]),
            {ok, Part} = grapevine:register(Client, Name, #{owner => Owner}),
            exit(Owner, Reason),
            ?assertEqual({error, closed}, grapevine:wait_for_drain(Part, ?PATIENCE_MS)),
            until(fun() ->
                {ok, Status} = grapevine:request(Client, get, ["status/services/", Name]),
                {map_get(<<"available">>, Status), map_get(<<"crashed">>, Status)} =:= {0, Crashed}
            end)
        end
     || {Name, Reason, Crashed} <- [{<<"clean">>, shutdown, 0}, {<<"broken">>, badarg, 1}]
    ].

stop_leaves_nothing(Options) ->
    Before = processes() ++ erlang:ports(),
    {ok, _} = grapevine:start_link(Options#{name => named}),
    {ok, Lookup} = grapevine:lookup(named, <<"none">>),
    ok = grapevine:stop(named),
    ?assertEqual({grapevine_closed, Lookup, closed}, message()),
    ?assertEqual({error, closed}, grapevine:random(Lookup)),
    until(fun() -> (processes() ++ erlang:ports()) -- Before =:= [] end).

wrong_arguments_do_not_end_the_client(Options) ->
    {ok, Client} = grapevine:start_link(Options),
    {ok, Part} = grapevine:register(Client, <<"strict">>, #{}),
    Results = [
        grapevine:start_link(Options#{tokn => <<"x">>}),
        grapevine:start_link(Options#{token => <<"x\n">>}),
        grapevine:start_link(Options#{timeout => 0}),
        grapevine:publish(Client, <<255>>, <<>>),
        grapevine:put(Client, <<"k">>, <<>>, #{ttl => 1}),
        grapevine:request(Client, get, "members HTTP/1.1\r\n"),
        grapevine:subscribe(Client, #{topics => [{a}]}),
        grapevine:subscribe(Client, #{active => true}),
        grapevine:report(Part, passing, <<255>>),
        grapevine:pick(Part),
        grapevine:drain(Part, #{timeout => soon}),
        grapevine:cursor(Part)
    ],
    [?assertMatch({error, {invalid, _}}, Each) || Each <- Results],
    ?assertMatch({error, {refused, _}}, grapevine:subscribe(Client, #{topic => <<"t">>})),
    ?assertEqual(ok, grapevine:report(Part, warning)).

a_handler_answers_64_at_a_time(Options) ->
    {ok, Client} = grapevine:start_link(Options),
    Test = self(),
    Block = fun(_) -> Test ! {running, self()}, timer:sleep(infinity) end,
    {ok, _} = grapevine:serve(Client, <<"slow">>, Block),
    Ask = fun() -> {ok, _} = grapevine:ask(Client, <<"slow">>, <<>>, #{timeout => 1}) end,
    Running = [begin Ask(), {running, Pid} = message(), Pid end || _ <- lists:seq(1, 64)],
    Ask(),
    % The stream keeps its order, so the query has arrived before this event.
    {ok, Events} = grapevine:subscribe(Client, #{topics => [<<"mark">>]}),
    {ok, _} = grapevine:publish(Client, <<"mark">>, <<>>),
    {ok, _} = grapevine:next(Events, ?PATIENCE_MS),
    ?assertEqual({messages, []}, process_info(self(), messages)),
    ok = grapevine:stop(Client),
    until(fun() -> not lists:any(fun is_process_alive/1, Running) end).

a_handler_can_stop_its_client(Options) ->
    {ok, Client} = grapevine:start_link(Options),
    {ok, Asker} = grapevine:start_link(Options),
    {ok, Handler} = grapevine:serve(Client, <<"quit">>, fun(_) -> grapevine:stop(Client), "" end),
    {ok, _} = grapevine:ask(Asker, <<"quit">>, <<>>, #{timeout => 100}),
    ?assertEqual({grapevine_closed, Handler, closed}, message()).

eight_connections_stay(Options) ->
    {ok, Client} = grapevine:start_link(Options),
    % All nine calls wait in the mailbox, so each gets its own connection.
    ok = sys:suspend(Client),
    [spawn_monitor(fun() -> {ok, _} = grapevine:members(Client) end) || _ <- lists:seq(1, 9)],
    until(fun() -> process_info(Client, message_queue_len) =:= {message_queue_len, 9} end),
    ok = sys:resume(Client),
    [{'DOWN', _, _, _, normal} = message() || _ <- lists:seq(1, 9)],
    {links, Links} = process_info(Client, links),
    ?assertEqual(8, length(Links -- [self()])).

the_token_is_hidden(Options) ->
    #{start := {M, F, A}} = Spec = grapevine:child_spec(Options#{token => <<"gv_secret">>}),
    {ok, Client} = apply(M, F, A),
    {error, {refused, #{status := 401}}} = grapevine:members(Client),
    Shown = io_lib:format("~p", [{Spec, sys:get_state(Client), sys:get_status(Client)}]),
    ?assertNot(has(Shown, "gv_secret")).

dropped_lookups_keep_no_memory(Options) ->
    {ok, Client} = grapevine:start_link(Options),
    Owner = spawn(timer, sleep, [infinity]),
    Open = fun(Given) -> {ok, Lookup} = grapevine:lookup(Client, <<"shared">>, Given), Lookup end,
    All = [Open(#{owner => Owner}) || _ <- lists:seq(1, 258)],
    ?assertEqual(257, length(lists:usort(All))),
    [ok = grapevine:close(Each) || Each <- [hd(All), hd(All), lists:last(All)]],
    ?assertEqual({error, closed}, grapevine:pick(hd(All))),
    ?assertEqual({error, no_instance}, grapevine:pick(lists:nth(257, All))),
    {_, Table, _} = Own = Open(#{active => 9}),
    ?assertMatch({grapevine, Own, #{instances := []}}, message()),
    exit(Owner, shutdown),
    {ok, Registration} = grapevine:register(Client, <<"shared">>, #{}),
    ?assertMatch({grapevine, Own, #{instances := [_]}}, message()),
    [ok = grapevine:close(Each) || Each <- [Own, Registration]],
    until(fun() -> ets:info(Table, size) =:= 0 end).

a_refusal_ends_all_equal_lookups(#{state := State}) ->
    Link = filename:join(State, "later"),
    {ok, Client} = grapevine:start_link(#{state => Link}),
    Open = fun() -> grapevine:lookup(Client, <<"web">>, #{unknown => 1}) end,
    [{ok, First}, {ok, Second}] = [Open(), Open()],
    ok = file:make_symlink(State, Link),
    [?assertMatch({grapevine_closed, _, {refused, _}}, message()) || _ <- [First, Second]],
    ?assertMatch({error, {refused, _}}, grapevine:pick(Second)),
    ?assertMatch({error, {refused, _}}, Open()),
    ?assertEqual({messages, []}, process_info(self(), messages)).

a_killed_caller_ends_only_its_waiting(Options) ->
    {ok, Client} = grapevine:start_link(Options#{timeout => 600000}),
    [{ok, _}, {ok, Leaving}] = [grapevine:register(Client, <<"cut">>, #{port => P}) || P <- [1, 2]],
    {ok, Lookup} = grapevine:lookup(Client, <<"cut">>),
    ok = grapevine:wait(Lookup, 2, ?PATIENCE_MS),
    {module, _} = code:ensure_loaded(grapevine_drain),
    while_stopped(Options, fun() ->
        Caller = spawn(grapevine, drain, [Leaving]),
        until(fun() -> process_info(Caller, status) =:= {status, waiting} end),
        exit(Caller, kill)
    end),
    until(fun() -> [P || #{port := P} <- element(2, grapevine:instances(Lookup))] =:= [1] end).

the_timeout_bounds_each_call(Options) ->
    while_stopped(Options, fun() ->
        {ok, Client} = grapevine:start_link(Options#{timeout => 50}),
        {ok, Part} = grapevine:register(Client, <<"late">>, #{}),
        {ok, Lookup} = grapevine:lookup(Client, <<"late">>),
        Results = [
            grapevine:ready(Client), grapevine:members(Client),
            grapevine:publish(Client, <<"t">>, <<>>), grapevine:call(Lookup, fun(_, _) -> ok end)
        ],
        [?assertMatch({error, {unavailable, _}}, Each) || Each <- Results],
        ok = grapevine:report(Part, warning),
        ok = grapevine:close(Part),
        ok = grapevine:stop(Client)
    end).

only_a_sound_saved_list_is_used(#{state := State} = Options) ->
    [Link, Folder] = [filename:join(State, Name) || Name <- ["away", "lists"]],
    {ok, Server} = grapevine:start_link(Options),
    {ok, _} = grapevine:register(Server, <<"saved">>, #{}),
    Wait = fun(Setting, Timeout) ->
        with_lists(Setting, fun() ->
            {ok, Client} = grapevine:start_link(#{state => Link}),
            {ok, Lookup} = grapevine:lookup(Client, <<"saved">>),
            try grapevine:wait(Lookup, 1, Timeout) after grapevine:stop(Client) end
        end)
    end,
    ok = file:make_symlink(State, Link),
    [ok, ok] = [Wait(Setting, ?PATIENCE_MS) || Setting <- ["off", Folder]],
    ?assertNot(filelib:is_file("off")),
    ok = file:delete(Link),
    {ok, [Name]} = file:list_dir(Folder),
    File = filename:join(Folder, Name),
    {ok, #file_info{mode = Mode}} = file:read_file_info(File),
    ?assertEqual(8#600, Mode band 8#777),
    {ok, Sound} = file:read_file(File),
    IsUsed = fun(Setting, Text) -> ok = file:write_file(File, Text), Wait(Setting, 0) =:= ok end,
    Padded = fun(Bytes) -> [Sound, binary:copy(<<" ">>, Bytes - byte_size(Sound))] end,
    ?assert(IsUsed(Folder, Padded(16 bsl 20))),
    ?assertNot(IsUsed(Folder, Padded((16 bsl 20) + 1))),
    Damaged = [binary:part(Sound, 0, byte_size(Sound) - 1), "[]", "{\"instances\": [{}]}"],
    [?assertNot(IsUsed(Folder, Each)) || Each <- Damaged],
    ?assertNot(IsUsed("off", Sound)).

with_lists(Setting, Fun) ->
    Before = os:getenv("GRAPEVINE_LISTS", ""),
    os:putenv("GRAPEVINE_LISTS", unicode:characters_to_list(Setting)),
    try Fun() after os:putenv("GRAPEVINE_LISTS", Before) end.

while_stopped(#{state := State}, Fun) ->
    {ok, Run} = file:read_file(filename:join(State, "run.json")),
    Pid = integer_to_list(map_get(<<"pid">>, grapevine_json:decode(Run))),
    [] = os:cmd("kill -STOP " ++ Pid),
    try Fun() after os:cmd("kill -CONT " ++ Pid) end.

%% Servers of the test itself, for answers that a daemon never gives.

a_line_has_at_most_64_mib_test_() ->
    {timeout, 120, fun() ->
        Size = (64 bsl 20) + 1,
        Head = ["HTTP/1.1 200 OK\r\nContent-Length: ", integer_to_list(Size), "\r\n\r\n"],
        Port = answer_once(gen_tcp, [], [Head, lists:duplicate(64, <<0:(8 bsl 20)>>), 0]),
        Url = "http://127.0.0.1:" ++ Port,
        {ok, Client} = grapevine:start_link(#{url => Url, overlay => "o", timeout => 60000}),
        ?assert(has(first_failure(Client), "line_too_long")),
        grapevine:stop(Client)
    end}.

first_failure(Client) ->
    {error, Error} = gen_server:call(Client, {ready, 0}, infinity),
    grapevine:format_error(Error).

certificates_test_() ->
    {timeout, 120, fun() ->
        {ok, _} = application:ensure_all_started(ssl),
        Folder = string:trim(os:cmd("mktemp -d")),
        try
            certificate(Folder, "ca", "DNS:ca", ""),
            Signed = "-CA ca.pem -CAkey ca.key",
            ForClients = " -addext extendedKeyUsage=clientAuth",
            [
                begin
                    certificate(Folder, "own", Names, Flags),
                    ?assertEqual({Case, Expected}, {Case, get_with_tls(Folder, Host, Ca)})
                end
             || {Host, Names, Flags, Ca, Expected} = Case <- [
                    {"127.0.0.1", "IP:127.0.0.1", "", "own", ok},
                    {"127.0.0.1", "IP:127.0.0.1", "", "ca", "unknown_ca"},
                    {"127.0.0.1", "IP:127.0.0.2", "", "own", "hostname_check_failed"},
                    {"localhost", "DNS:localhost", ForClients, "own", "ext_key_usage"},
                    {"localhost", "DNS:localhost", Signed ++ ForClients, "ca", "ext_key_usage"},
                    {"localhost", "DNS:localhost", "", "own", ok},
                    {"localhost", "DNS:other", "", "own", "hostname_check_failed"},
                    {"127.0.0.1", "IP:127.0.0.1", Signed, "ca", ok},
                    {"127.0.0.1", "IP:127.0.0.2", Signed, "ca", "hostname_check_failed"},
                    {"localhost", "DNS:localhost", Signed, "ca", ok},
                    {"localhost", "DNS:other", Signed, "ca", "hostname_check_failed"}
                ]
            ]
        after
            file:del_dir_r(Folder)
        end
    end}.

certificate(Folder, File, Names, Flags) ->
    Command =
        "cd '~s' && openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes"
        " -keyout ~s.key -out ~s.pem -subj /CN=~s -addext subjectAltName=~s ~s && echo made",
    Said = os:cmd(io_lib:format(Command, [Folder, File, File, File, Names, Flags])),
    ?assert(has(Said, "made\n"), Said).

%% Makes one attempt: the public call would repeat it until the timeout.
get_with_tls(Folder, Host, Ca) ->
    ok = ssl:clear_pem_cache(),
    Files = [{certfile, Folder ++ "/own.pem"}, {keyfile, Folder ++ "/own.key"}, {log_level, none}],
    Port = answer_once(ssl, Files, "HTTP/1.1 204 No Content\r\n\r\n"),
    Options = #{url => ["https://", Host, ":", Port], ca => [Folder, "/", Ca, ".pem"]},
    {ok, Client} = grapevine:start_link(Options),
    Result = gen_server:call(Client, {request, {<<"GET">>, <<"/">>, <<>>, 0}}, infinity),
    ok = grapevine:stop(Client),
    case Result of
        {ok, null} -> ok;
        {error, Error} ->
            Text = grapevine:format_error(Error),
            Known = ["unknown_ca", "hostname_check_failed", "ext_key_usage"],
            hd([Why || Why <- Known, has(Text, Why)] ++ [Text])
    end.

answer_once(Module, Options, Answer) ->
    {ok, Listener} = Module:listen(0, [{ip, loopback}, {active, false} | Options]),
    spawn(fun() ->
        case accept(Module, Listener) of
            {ok, Socket} ->
                {ok, _} = Module:recv(Socket, 0),
                Module:send(Socket, Answer),
                Module:recv(Socket, 0);
            {error, _RefusedByClient} -> ok
        end
    end),
    {ok, {_, Port}} = (if Module =:= ssl -> ssl; true -> inet end):sockname(Listener),
    integer_to_list(Port).

accept(gen_tcp, Listener) -> gen_tcp:accept(Listener);
accept(ssl, Listener) -> ssl:handshake(element(2, ssl:transport_accept(Listener))).

has(Text, Part) -> string:find(Text, Part) =/= nomatch.

message() -> receive Message -> Message after ?PATIENCE_MS -> error(no_message) end.

until(Condition) -> until(Condition, ?PATIENCE_MS).

until(Condition, Left) when Left > 0 ->
    Condition() orelse begin timer:sleep(10), until(Condition, Left - 10) end.
