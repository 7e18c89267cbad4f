%% @private
%% HTTP/1.1 on a passive socket. Failures are thrown as `{network, Reason}', or as
%% `{not_sent, Reason}' if a request was not written completely.
%%
%% `httpc' is not used: it repeats requests by itself, and does not say whether one was sent.
-module(grapevine_http).

-export([connect/2, close/1, is_usable/1, send/5, fold_body/4]).
-export_type([socket/0, head/0, body/0]).

-include_lib("public_key/include/public_key.hrl").

-record(socket, {module :: gen_tcp | ssl, socket, host :: iodata(), prefix :: binary(), token}).
-opaque socket() :: #socket{}.
%% A limit for each step, or for all together.
-type limit() :: timeout() | {until, grapevine_time:deadline()}.
-type body() :: binary() | {binary, binary()}.
-type head() :: #{status := integer(), timeout := limit(), atom() => term()}.

-define(PIECE_BYTES_MAX, (1 bsl 20)).
-define(HEADER_BYTES_MAX, 65536).
% By default, the send buffer of a socket on Linux has at least this size.
-define(SINGLE_WRITE_BYTES_MAX, 16384).

-spec connect(grapevine_discovery:endpoint(), limit()) -> socket().
connect(#{url := <<"unix:", Path/binary>>, token := Token}, Timeout) ->
    Socket = must(gen_tcp:connect({local, Path}, 0, [local | options()], left(Timeout))),
    #socket{module = gen_tcp, socket = Socket, host = "localhost", prefix = <<>>, token = Token};
connect(#{url := Url, token := Token, token_file := TokenFile, ca := Ca}, Timeout) ->
    #{scheme := Scheme, host := Name, path := Prefix} = Parts = uri_string:parse(Url),
    {Host, Families} =
        case inet:parse_strict_address(binary_to_list(Name)) of
            {ok, Address} -> {Address, [[]]};
            {error, _} -> {binary_to_list(Name), [[inet], [inet6]]}
        end,
    {Module, Port, Tls} =
        case Scheme of
            <<"http">> -> {gen_tcp, maps:get(port, Parts, 80), []};
            <<"https">> -> {ssl, maps:get(port, Parts, 443), tls_options(Host, Ca)}
        end,
    Options = [{nodelay, true} | options() ++ Tls],
    Connect = fun(More) -> Module:connect(Host, Port, More ++ Options, left(Timeout)) end,
    Socket = first(Connect, Families),
    Inet = inet_of(Module),
    grapevine_listener:check(TokenFile, must(Inet:sockname(Socket)), must(Inet:peername(Socket))),
    [_, Authority | _] = string:lexemes(Url, "/"),
    #socket{module = Module, socket = Socket, host = Authority, prefix = Prefix, token = Token}.

options() ->
    Sending = [{send_timeout_close, true}, {low_watermark, 0}, {high_watermark, 1}],
    [binary, {active, false}, {buffer, ?HEADER_BYTES_MAX} | Sending].

inet_of(gen_tcp) -> inet;
inet_of(ssl) -> ssl.

left({until, Deadline}) -> grapevine_time:left(Deadline);
left(Timeout) -> Timeout.

first(Connect, [Family | Others]) ->
    case Connect(Family) of
        {error, Reason} when Others =/= [] ->
            try first(Connect, Others)
            catch throw:{network, nxdomain} -> throw({network, Reason})
            end;
        Result -> must(Result)
    end.

tls_options(Host, Ca) ->
    Trusted =
        case Ca of
            <<>> -> public_key:cacerts_get();
            _ -> [Der || {'Certificate', Der, _} <- public_key:pem_decode(read_ca(Ca))]
        end,
    Match = [{match_fun, public_key:pkix_verify_hostname_match_fun(https)}],
    Verify = {fun verify/4, {Host, Trusted, Match}},
    Checks = [{verify, verify_peer}, {verify_fun, Verify}, {customize_hostname_check, Match}],
    [{cacerts, Trusted}, {log_level, warning} | Checks].

read_ca(File) ->
    case file:read_file(File) of
        {ok, Text} -> Text;
        {error, Reason} -> throw({network, {unreadable_ca, File, Reason}})
    end.

%% OTP refuses a self-signed certificate even if it is trusted. After `valid' it checks the
%% signature and the dates, but neither the name nor the purpose.
verify(Certificate, Der, {bad_cert, selfsigned_peer}, {Host, Trusted, Match} = State) ->
    Name = if is_tuple(Host) -> {ip, Host}; true -> {dns_id, Host} end,
    HasName = public_key:pkix_verify_hostname(Certificate, [Name], Match),
    IsForServers = is_for_servers(Certificate),
    case lists:member(Der, Trusted) of
        true when not IsForServers -> {fail, {bad_cert, invalid_ext_key_usage}};
        true when HasName -> {valid, State};
        true -> {fail, {bad_cert, hostname_check_failed}};
        false -> {fail, {bad_cert, unknown_ca}}
    end;
verify(_, _, {bad_cert, _} = Reason, _) -> {fail, Reason};
verify(_, _, {extension, _}, State) -> {unknown, State};
verify(_, _, Valid, State) when Valid =:= valid; Valid =:= valid_peer -> {valid, State}.

is_for_servers(#'OTPCertificate'{tbsCertificate = #'OTPTBSCertificate'{extensions = All}}) ->
    case is_list(All) andalso lists:keyfind(?'id-ce-extKeyUsage', #'Extension'.extnID, All) of
        #'Extension'{extnValue = Purposes} -> lists:member(?'id-kp-serverAuth', Purposes);
        false -> true
    end.

-spec close(socket() | none) -> ok.
close(none) -> ok;
close(#socket{module = Module, socket = Socket}) -> _ = Module:close(Socket), ok.

%% Nothing arrives on an idle connection but its end.
-spec is_usable(socket() | none) -> boolean().
is_usable(none) -> false;
is_usable(#socket{module = Module, socket = Socket}) ->
    Module:recv(Socket, 0, 0) =:= {error, timeout}.

%% Returns the head of the answer. The caller must read the body with `fold_body/4'.
-spec send(socket(), binary(), iodata(), body(), limit()) -> head().
send(#socket{token = Token} = Socket, Method, Path, Content, Timeout) ->
    {Type, Body} =
        case Content of
            {binary, Bytes} -> {"application/octet-stream", Bytes};
            Json -> {"application/json", Json}
        end,
    Request = [
        [Method, " ", Socket#socket.prefix, Path, " HTTP/1.1\r\nHost: ", Socket#socket.host],
        [["\r\nAuthorization: Bearer ", Token()] || Token() =/= <<>>],
        ["\r\nAccept: application/json\r\nContent-Type: ", Type],
        ["\r\nContent-Length: ", integer_to_binary(byte_size(Body)), "\r\n\r\n", Body]
    ],
    write(Socket, iolist_to_binary(Request), Timeout),
    {http_response, _, Status, _} = read(Socket, http_bin, 0, Timeout),
    Head = headers(Socket, #{status => Status, timeout => Timeout}),
    Head#{is_empty => Method =:= <<"HEAD">> orelse Status =:= 204 orelse Status =:= 304}.

%% OTP queues what the kernel does not accept at once, and reports success. With our watermarks,
%% a second write waits until that queue is empty, and so gets its error.
write(#socket{module = Module, socket = Socket}, Bytes, Timeout) ->
    Pieces =
        case byte_size(Bytes) of
            Size when Size =< ?SINGLE_WRITE_BYTES_MAX -> [Bytes];
            Size -> tuple_to_list(split_binary(Bytes, Size - 1))
        end,
    try
        must((inet_of(Module)):setopts(Socket, [{send_timeout, max(1, left(Timeout))}])),
        lists:foreach(fun(Piece) -> must(Module:send(Socket, Piece)) end, Pieces)
    catch
        throw:{network, Reason} when Reason =/= timeout -> throw({not_sent, Reason})
    end.

%% Keeps only the headers that OTP knows, whose names are atoms.
headers(Socket, #{timeout := Timeout} = Head) ->
    case read(Socket, httph_bin, 0, Timeout) of
        {http_header, _, Key, _, Value} when is_atom(Key) -> headers(Socket, Head#{Key => Value});
        {http_header, _, _, _, _} -> headers(Socket, Head);
        http_eoh -> Head
    end.

-spec fold_body(fun((binary(), Acc) -> Acc), Acc, socket(), head()) -> Acc.
fold_body(_, Acc, _, #{is_empty := true}) -> Acc;
fold_body(Fun, Acc, Socket, #{'Transfer-Encoding' := <<"chunked">>, timeout := Timeout} = Head) ->
    [Hex | _] = binary:split(read(Socket, line, 0, Timeout), [<<";">>, <<"\r">>]),
    Size = binary_to_integer(Hex, 16),
    Next = fold_bytes(Fun, Acc, Socket, Size, Timeout),
    <<"\r\n">> = read(Socket, raw, 2, Timeout),
    fold_body(Fun, Next, Socket, Head#{is_empty := Size =:= 0});
fold_body(Fun, Acc, Socket, #{'Content-Length' := Length, timeout := Timeout}) ->
    fold_bytes(Fun, Acc, Socket, binary_to_integer(Length), Timeout).

fold_bytes(_, Acc, _, 0, _) -> Acc;
fold_bytes(Fun, Acc, Socket, Left, Timeout) when Left > 0 ->
    Piece = read(Socket, raw, min(Left, ?PIECE_BYTES_MAX), Timeout),
    fold_bytes(Fun, Fun(Piece, Acc), Socket, Left - byte_size(Piece), Timeout).

read(#socket{module = Module, socket = Socket}, Packet, Length, Timeout) ->
    must((inet_of(Module)):setopts(Socket, [{packet, Packet}])),
    must(Module:recv(Socket, Length, left(Timeout))).

must(ok) -> ok;
must({ok, Value}) -> Value;
must({error, Reason}) -> throw({network, Reason}).
