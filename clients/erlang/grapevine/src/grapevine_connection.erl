%% @private
%% A process that owns one socket to the daemon, so that its client never waits for the network.
%%
%% It answers each request with `{done, Pid, Endpoint, Overlay, Result}'. The request `stream'
%% also calls the client with `{items, Items}', and its result is always an error.
-module(grapevine_connection).

-export([start_link/2, request/3]).
-export_type([request/0]).

-import(grapevine_values, [unavailable/2]).

%% The last element is a deadline, or what is added to the client's timeout. That is negative if
%% the call has already used some of its time.
-type request() ::
    {Method :: binary(), Path :: binary(), grapevine_http:body(), integer() | {until, integer()}}.

-record(state, {client, endpoint, timeout, limit, overlay = <<>>, socket = none}).

% The daemon closes an idle connection after 60 seconds, and sends a heartbeat every 15.
-define(IDLE_MS_MAX, 30000).
-define(SILENCE_MS_MAX, 45000).
-define(LINE_BYTES_MAX, (64 bsl 20)).

-spec start_link(grapevine_discovery:endpoint(), pos_integer()) -> pid().
start_link(Endpoint, Timeout) ->
    State = #state{client = self(), endpoint = Endpoint, timeout = Timeout},
    proc_lib:spawn_link(fun() -> loop(State) end).

-spec request(pid(), Overlay :: binary(), request() | stream) -> ok.
request(Connection, Overlay, Request) ->
    Connection ! {request, Overlay, Request},
    ok.

loop(#state{client = Client, endpoint = Endpoint, socket = Socket} = State) ->
    receive
        {request, Overlay, Request} ->
            Limit = limit(Request, State#state.timeout),
            {Result, Next} = perform(Request, State#state{overlay = Overlay, limit = Limit}),
            Client ! {done, self(), Endpoint, Next#state.overlay, Result},
            loop(Next)
    after ?IDLE_MS_MAX ->
        grapevine_http:close(Socket),
        loop(State#state{socket = none})
    end.

limit(stream, Timeout) -> Timeout;
limit({_, _, _, {until, _} = Limit}, _) -> Limit;
limit({_, _, _, Extra}, Timeout) -> {until, grapevine_time:deadline(Timeout + Extra)}.

perform(Request, #state{endpoint = #{url := Url} = Endpoint, socket = Old} = State) ->
    Connect = fun() ->
        grapevine_http:close(Old),
        {ok, grapevine_http:connect(Endpoint, State#state.limit)}
    end,
    case grapevine_http:is_usable(Old) orelse attempt(Connect, "cannot reach", Url, false) of
        true -> perform_connected(Request, State);
        {ok, Socket} -> perform_connected(Request, State#state{socket = Socket});
        {error, _} = Error -> {Error, State#state{socket = none}}
    end.

perform_connected({_, <<"/", _/binary>>, _, _} = Request, State) ->
    {exchange(Request, true, State), State};
perform_connected(Request, #state{overlay = <<>>} = State) ->
    case only_overlay(exchange({<<"GET">>, <<"/v1/overlays">>, <<>>, 0}, false, State)) of
        {ok, Name} -> perform(Request, State#state{overlay = Name});
        {error, _} = Error -> {Error, State}
    end;
perform_connected(Request, State) -> {exchange(Request, true, State), State}.

only_overlay({ok, #{<<"overlays">> := [#{<<"name">> := Name}]}}) -> {ok, Name};
only_overlay({ok, #{<<"overlays">> := [_, _ | _]}}) ->
    Cure = <<"name one in the option overlay, or in GRAPEVINE_OVERLAY">>,
    Detail = <<"the daemon has several overlays">>,
    {error, {refused, #{status => 400, detail => Detail, cure => Cure, field => <<"overlay">>}}};
only_overlay({ok, _}) -> {error, unavailable("the daemon has no overlay; create or join one", [])};
only_overlay({error, {refused, #{status := 504}} = Error}) ->
    % The caller's own request was not sent.
    {error, unavailable("~ts", [grapevine:format_error(Error)])};
only_overlay(Error) -> Error.

exchange(Request, IsOfCaller, #state{endpoint = #{url := Url}} = State) ->
    attempt(fun() -> exchange(Request, State) end, "no answer from", Url, IsOfCaller).

%% An answer that breaks the protocol raises an error. Its values are left out of the message.
attempt(Fun, What, Url, WasSent) ->
    Fail = fun(Reason, IsSent) ->
        {unavailable, Details} = unavailable("~s the daemon at ~ts: ~0tp", [What, Url, Reason]),
        {error, {unavailable, Details#{was_sent := IsSent}}}
    end,
    try Fun()
    catch
        throw:{network, Reason} -> Fail(Reason, WasSent);
        throw:{not_sent, Reason} -> Fail(Reason, false);
        _:_:Stack ->
            Fail({unexpected_data, [{M, F} || {M, F, _, _} <- lists:sublist(Stack, 2)]}, WasSent)
    end.

exchange(stream, #state{client = Client, socket = Socket} = State) ->
    case send({<<"POST">>, <<"sessions">>, <<>>, 0}, State) of
        #{status := 200} = Head ->
            Take = fun(Piece, Begun) -> take_items(Client, Piece, Begun) end,
            Patient = Head#{timeout := ?SILENCE_MS_MAX},
            _ = grapevine_http:fold_body(Take, {line, <<>>}, Socket, Patient),
            throw({network, closed});
        Head -> {error, _} = answer(Socket, Head)
    end;
exchange(Request, #state{socket = Socket} = State) -> answer(Socket, send(Request, State)).

send({Method, <<"/", _/binary>> = Path, Body, _}, #state{socket = Socket} = State) ->
    grapevine_http:send(Socket, Method, Path, Body, State#state.limit);
send({Method, Path, Body, Extra}, #state{overlay = Overlay} = State) ->
    Whole = <<"/v1/overlays/", (grapevine_values:escape(Overlay))/binary, "/", Path/binary>>,
    send({Method, Whole, Body, Extra}, State).

answer(Socket, #{status := Status} = Head) ->
    Text = iolist_to_binary(grapevine_http:fold_body(fun(B, A) -> [A, B] end, [], Socket, Head)),
    IsLast = string:equal(maps:get('Connection', Head, <<>>), <<"close">>, true),
    _ = [grapevine_http:close(Socket) || IsLast],
    Body =
        case binary:match(maps:get('Content-Type', Head, <<>>), <<"json">>) of
            _ when Text =:= <<>> -> null;
            nomatch -> Text;
            _ -> grapevine_json:decode(Text)
        end,
    if
        Status < 300 -> {ok, Body};
        true -> {error, grapevine_values:refusal(Status, Body, maps:get('Retry-After', Head, <<>>))}
    end.

%% Returns the begun item. The call keeps the stream out of the client's mailbox.
take_items(Client, Piece, Begun) ->
    {Items, {_, Bytes} = Rest} = parse(Piece, Begun, []),
    byte_size(Bytes) =< ?LINE_BYTES_MAX orelse throw({network, line_too_long}),
    ok = gen_server:call(Client, {items, lists:reverse(Items)}, infinity),
    Rest.

%% What has begun is a line, or the entries that follow the line of a batch.
parse(Piece, {line, Begun}, Items) ->
    case binary:split(Piece, <<"\n">>) of
        [End, Rest] -> parse_line(<<Begun/binary, End/binary>>, Rest, Items);
        [_] -> {Items, {line, <<Begun/binary, Piece/binary>>}}
    end;
parse(Piece, {#{<<"bytes">> := Size} = Batch, Begun}, Items) ->
    case Piece of
        <<End:(Size - byte_size(Begun))/binary, Rest/binary>> ->
            Item = grapevine_batch:item(Batch, <<Begun/binary, End/binary>>),
            parse(Rest, {line, <<>>}, [Item | Items]);
        _ -> {Items, {Batch, <<Begun/binary, Piece/binary>>}}
    end.

parse_line(<<"data: ", Text/binary>>, Rest, Items) ->
    case grapevine_json:decode(Text) of
        #{<<"type">> := <<"batch">>} = Batch -> parse(Rest, {Batch, <<>>}, Items);
        Json -> parse(Rest, {line, <<>>}, [grapevine_values:item(Json) | Items])
    end;
parse_line(_, Rest, Items) -> parse(Rest, {line, <<>>}, Items).
