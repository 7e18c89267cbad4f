%% @private
%% Keeps a daemon's token from another user's program, which can listen on its port after a crash.
-module(grapevine_listener).

-export([check/3, own_user/0]).

-include_lib("kernel/include/file.hrl").

-type address() :: {inet:ip_address(), inet:port_number()}.

%% Throws `{network, Reason}' if the token of this file must not be sent on the connection.
-spec check(TokenFile :: binary(), From :: address(), To :: address()) -> ok.
check(<<>>, _, _) -> ok;
check(TokenFile, {FromIp, FromPort}, {ToIp, ToPort}) ->
    State = filename:join(filename:dirname(TokenFile), "state.db"),
    case may_be_local(plain(ToIp)) andalso file:read_file_info(State, [raw]) of
        {ok, #file_info{uid = Owner}} ->
            Users = users({plain(FromIp), FromPort}, {plain(ToIp), ToPort}),
            refuse([User || User <- Users, User =/= 0, User =/= Owner, User =/= own_user()], Owner);
        {error, Reason} when Reason =/= enoent -> throw({network, {unreadable, State, Reason}});
        _ -> ok
    end.

refuse([], _) -> ok;
refuse([User | _], Owner) ->
    Text =
        "user ~b listens there, but the token belongs to the daemon of user ~b; "
        "end that program, and start the daemon",
    throw({network, lists:flatten(io_lib:format(Text, [User, Owner]))}).

may_be_local({127, _, _, _}) -> true;
may_be_local(Ip) ->
    case inet:getifaddrs() of
        {ok, All} -> lists:any(fun({_, Facts}) -> lists:member({addr, Ip}, Facts) end, All);
        {error, _} -> true
    end.

%% The other end of the connection counts too: a program can close its listener after accepting.
users(From, {Ip, Port}) ->
    Mark = <<":", (binary:encode_hex(<<Port:16>>))/binary, " ">>,
    Reached = [{Each, Port} || Each <- [Ip, {0, 0, 0, 0}, {0, 0, 0, 0, 0, 0, 0, 0}]],
    [
        binary_to_integer(User)
     || Row <- lines("/proc/net/tcp") ++ lines("/proc/net/tcp6"),
        binary:match(Row, Mark) =/= nomatch,
        [_, Own, Peer, State, _, _, _, User | _] <- [fields(Row)],
        lists:member(address(Own), Reached),
        State =:= <<"0A">> orelse address(Peer) =:= From
    ].

%% The effective user, on Linux.
-spec own_user() -> non_neg_integer().
own_user() ->
    [[_, Effective | _]] = [fields(Ids) || <<"Uid:", Ids/binary>> <- lines("/proc/self/status")],
    binary_to_integer(Effective).

lines(File) ->
    case file:read_file(File) of
        {ok, Text} -> binary:split(Text, <<"\n">>, [global]);
        {error, enoent} -> [];
        {error, Reason} -> throw({network, {unreadable, File, Reason}})
    end.

fields(Row) -> binary:split(Row, [<<" ">>, <<"\t">>], [global, trim_all]).

%% The table has words of 32 bits in the byte order of the processor.
address(Text) ->
    [Words, Port] = binary:split(Text, <<":">>),
    Bytes = <<<<Word:32/native>> || <<Word:32>> <= binary:decode_hex(Words)>>,
    Bits = if byte_size(Bytes) =:= 4 -> 8; true -> 16 end,
    {plain(list_to_tuple([Each || <<Each:Bits>> <= Bytes])), binary_to_integer(Port, 16)}.

plain({0, 0, 0, 0, 0, 16#FFFF, _, _} = Mapped) -> inet:ipv4_mapped_ipv6_address(Mapped);
plain(Ip) -> Ip.
