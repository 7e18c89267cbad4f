%% @doc Throw-away daemons d0, d1, ... on loopback that know each other, in the overlay "test".
%%
%% The program is GRAPEVINE_BINARY, or `grapevine' on the path. They end with the calling process.
-module(grapevine_group).
-behaviour(gen_server).

-export([start_link/1, states/1, client/2, kill/2, stop/1]).
-export([init/1, handle_call/3, handle_cast/2, handle_info/2, terminate/2]).

-type state() :: #{root := file:filename(), ports := [port()], clients := [pid()]}.

% Kills the daemon after a line or the end of its input, so that it does not outlive the node.
-define(GUARD,
    "exec 3<&0 >\"$0/log\" 2>&1; (read -r _ <&3; kill -9 $$) & exec env -i PATH=\"$PATH\" \"$@\""
).
-define(START_MS_MAX, 30000).

-spec start_link(pos_integer()) -> grapevine:result(pid()).
start_link(Size) when is_integer(Size), Size > 0 ->
    {ok, Group} = gen_server:start_link(?MODULE, [], []),
    Encoded = base64:encode_to_string(crypto:strong_rand_bytes(32)),
    Key = [maps:get(C, #{$+ => $-, $/ => $_}, C) || C <- Encoded, C =/= $=],
    Flags = ["--key=1:" ++ Key, "--wait-for=" ++ integer_to_list(Size)],
    try
        Start = fun(_, Acc) -> [must(gen_server:call(Group, {start, Acc}, infinity)) | Acc] end,
        _ = lists:foldl(Start, Flags, lists:seq(1, Size)),
        Clients = [must(client(Group, Index)) || Index <- lists:seq(0, Size - 1)],
        _ = [must(grapevine:request(Client, get, "/v1/ready")) || Client <- Clients],
        {ok, Group}
    catch
        throw:Error -> stop(Group), {error, Error}
    end.

must({ok, Value}) -> Value;
must({error, Error}) -> throw(Error).

%% @doc The state folders, for the option `state' of a client.
-spec states(pid()) -> [file:filename()].
states(Group) -> gen_server:call(Group, states, infinity).

%% @doc A new client of the daemon with this number. It is stopped with the group.
-spec client(pid(), non_neg_integer()) -> grapevine:result(pid()).
client(Group, Index) ->
    gen_server:call(Group, {client, lists:nth(Index + 1, states(Group))}, infinity).

%% @doc Ends one daemon as a crash would.
-spec kill(pid(), non_neg_integer()) -> ok.
kill(Group, Index) -> gen_server:call(Group, {kill, Index}, infinity).

-spec stop(pid()) -> ok.
stop(Group) -> gen_server:stop(Group).

%% @private
-spec init([]) -> {ok, state()}.
init([]) ->
    process_flag(trap_exit, true),
    Name = "gv" ++ binary_to_list(binary:encode_hex(crypto:strong_rand_bytes(6))),
    Root = filename:join(os:getenv("TMPDIR", "/tmp"), Name),
    ok = make_private(Root),
    {ok, #{root => Root, ports => [], clients => []}}.

%% @private
-spec handle_call(term(), gen_server:from(), state()) -> {reply, term(), state()}.
handle_call({start, Flags}, _, #{root := Root, ports := Ports} = State) ->
    Folder = folder(Root, length(Ports)),
    ok = make_private(Folder),
    ok = file:write_file(Folder ++ "/config.toml", ["name = '", filename:basename(Folder), "'\n"]),
    Command = [
        os:getenv("GRAPEVINE_BINARY", "grapevine"), "agent", "--state=" ++ Folder,
        "--config=" ++ Folder ++ "/config.toml", "--services=" ++ Folder ++ "/services.d",
        "--overlay=test", "--profile=fast", "--bind=127.0.0.1:0", "--http-bind=127.0.0.1:0"
        | Flags
    ],
    Arguments = ["-c", ?GUARD, Folder | Command],
    Port = open_port({spawn_executable, "/bin/sh"}, [{args, Arguments}, exit_status]),
    {reply, await_seed(Port, Folder, ?START_MS_MAX), State#{ports := Ports ++ [Port]}};
handle_call(states, _, #{root := Root, ports := Ports} = State) ->
    {reply, [folder(Root, Index) || Index <- lists:seq(0, length(Ports) - 1)], State};
handle_call({client, Folder}, _, #{clients := Clients} = State) ->
    {ok, Client} = grapevine:start_link(#{state => Folder, overlay => "test"}),
    {reply, {ok, Client}, State#{clients := [Client | Clients]}};
handle_call({kill, Index}, _, #{ports := Ports} = State) ->
    {reply, end_daemon(lists:nth(Index + 1, Ports)), State}.

%% @private
-spec handle_cast(term(), state()) -> {noreply, state()}.
handle_cast(_, State) -> {noreply, State}.

%% @private
-spec handle_info(term(), state()) -> {noreply, state()}.
handle_info(_Exit, State) -> {noreply, State}.

%% @private
-spec terminate(term(), state()) -> ok.
terminate(_, #{root := Root, ports := Ports, clients := Clients}) ->
    lists:foreach(fun grapevine:stop/1, Clients),
    lists:foreach(fun end_daemon/1, Ports),
    ok = file:del_dir_r(Root).

folder(Root, Index) -> Root ++ "/d" ++ integer_to_list(Index).

make_private(Folder) ->
    ok = file:make_dir(Folder),
    file:change_mode(Folder, 8#700).

await_seed(Port, Folder, Left) ->
    case {file:read_file(Folder ++ "/run.json"), erlang:port_info(Port, id)} of
        {{ok, Text}, _} ->
            #{<<"overlays">> := #{<<"test">> := Seed}} = grapevine_json:decode(Text),
            {ok, "--seed=" ++ binary_to_list(Seed)};
        {_, {id, _}} when Left > 0 ->
            timer:sleep(10),
            await_seed(Port, Folder, Left - 10);
        _ ->
            {ok, Log} = file:read_file(Folder ++ "/log"),
            Text = "the daemon did not start (GRAPEVINE_BINARY names it): ~ts",
            {error, grapevine_values:unavailable(Text, [Log])}
    end.

end_daemon(Port) ->
    Monitor = monitor(port, Port),
    Port ! {self(), {command, "\n"}},
    receive {'DOWN', Monitor, _, _, _} -> ok end.
