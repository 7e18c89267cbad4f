%% @doc A chat with presence: erl -noshell -run chat main NAME
-module(chat).

-export([main/1]).

-spec main([string()]) -> no_return().
main([Argument]) ->
    Name = unicode:characters_to_binary(Argument),
    ok = io:setopts([binary, {encoding, latin1}]),
    {ok, Client} = grapevine:start(#{}),
    Screen = spawn_link(fun() -> show(<<>>) end),
    Options = #{owner => Screen, active => 10},
    {ok, _} = grapevine:subscribe(Client, Options#{topics => [<<"chat.message">>]}),
    {ok, _} = grapevine:lookup(Client, <<"chat">>, Options),
    {ok, _} = grapevine:register(Client, <<"chat">>, #{id => Name}),
    send_lines(Client, Name),
    ok = grapevine:stop(Client),
    halt().

send_lines(Client, Name) ->
    case file:read_line(standard_io) of
        {ok, Line} ->
            [Text | _] = binary:split(iolist_to_binary(Line), <<"\n">>),
            {ok, _} = grapevine:publish(Client, <<"chat.message">>, [Name, ": ", Text]),
            send_lines(Client, Name);
        eof ->
            ok
    end.

show(Shown) ->
    receive
        {grapevine, _, #{type := instances, instances := People}} ->
            Names = iolist_to_binary(lists:join(", ", lists:sort([Id || #{id := Id} <- People]))),
            _ = [print(["* here: ", Names]) || Names =/= Shown],
            show(Names);
        {grapevine, _, Item} ->
            print(maps:get(payload, Item, "* messages may be missing")),
            show(Shown);
        {grapevine_passive, Part} ->
            % It fails only if the part has ended, and then the next message says why.
            _ = grapevine:active(Part, 10),
            show(Shown);
        {grapevine_closed, _, Reason} ->
            Reason =:= closed orelse error(Reason)
    end.

print(Line) -> ok = file:write(standard_io, [Line, $\n]).
