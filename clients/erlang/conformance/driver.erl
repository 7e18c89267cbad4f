%% @doc Obeys the lines of the conformance suite. This process owns all parts, and its dictionary
%% holds them, the client and the group.
-module(driver).

-export([main/0]).

-spec main() -> ok.
main() ->
    ok = io:setopts([binary, {encoding, latin1}]),
    loop(file:read_line(standard_io)).

loop(eof) ->
    init:stop();
loop({ok, Line}) ->
    {Verb, Given} = maps:take(do, with_atoms(grapevine_json:decode(Line))),
    Answer = try obey(binary_to_atom(Verb), Given) catch throw:Error -> error_text(Error) end,
    ok = file:write(standard_io, [grapevine_json:encode(Answer), $\n]),
    loop(file:read_line(standard_io)).

with_atoms(Map) -> maps:from_list([{binary_to_atom(K), V} || {K, V} <- maps:to_list(Map)]).

must(ok) -> ok;
must({ok, Value}) -> Value;
must({error, Absent}) when Absent =:= not_found; Absent =:= no_instance -> undefined;
must({error, Error}) -> throw(Error).

error_text({refused, #{status := Status, field := Field}}) ->
    string:trim(words(["error: refused", Status, Field]));
error_text({unavailable, #{was_sent := true}}) -> <<"error: unknown outcome">>;
error_text({unavailable, _}) -> <<"error: unavailable">>;
error_text({invalid, Why}) ->
    io:format(standard_error, "~ts~n", [Why]),
    <<"error: invalid">>;
error_text(no_instance) -> <<"error: no instance">>;
error_text(closed) -> <<"error: closed">>.

obey(connect, Given) ->
    keep(client, grapevine:start(rename(timeout_ms, timeout, Given)));
obey(disconnect, _) ->
    grapevine:stop(get(client));
obey(group_start, #{size := Size}) ->
    keep(group, grapevine_group:start_link(Size)),
    keep(client, grapevine_group:client(get(group), 0)),
    unicode:characters_to_binary(hd(grapevine_group:states(get(group))));
obey(group_kill, #{index := Index}) ->
    grapevine_group:kill(get(group), Index);
obey(group_close, _) ->
    grapevine_group:stop(get(group));
obey(spawn, #{command := [Program | Arguments]}) ->
    Path = os:find_executable(binary_to_list(Program)),
    element(2, erlang:port_info(open_port({spawn_executable, Path}, [{args, Arguments}]), os_pid));
obey('end', #{how := How}) ->
    case How of
        <<"return">> -> init:stop();
        <<"signal">> -> [] = os:cmd("kill -TERM " ++ os:getpid()), ok;
        <<"throw">> -> error(asked_to_fail);
        <<"exit">> -> halt(1)
    end,
    timer:sleep(infinity);
obey(publisher, #{part := Name}) ->
    keep(Name, grapevine:publisher(get(client)));
obey(Verb, #{part := Name} = Given) when
    Verb =:= subscribe; Verb =:= register; Verb =:= lookup; Verb =:= serve; Verb =:= follow
->
    keep(Name, open(Verb, get(client), maps:remove(part, Given)));
obey(Verb, #{part := Name} = Given) ->
    on_part(Verb, get(Name), Given);
obey(Verb, Given) ->
    on_client(Verb, get(client), Given).

keep(Name, Result) ->
    put(Name, must(Result)),
    ok.

rename(Old, New, Map) ->
    maps:from_list([{if K =:= Old -> New; true -> K end, V} || {K, V} <- maps:to_list(Map)]).

payload(#{payload := Text} = Given) ->
    binary:copy(unicode:characters_to_binary(Text, utf8, latin1), maps:get(repeat, Given, 1)).

numbers(#{first := First, last := Last, size := Size}) ->
    [padded(Number, Size) || Number <- lists:seq(First, Last)].

padded(Number, Size) ->
    Digits = integer_to_binary(Number),
    <<(binary:copy(<<"0">>, Size - byte_size(Digits)))/binary, Digits/binary>>.

on_client(ready, Client, _) ->
    must(grapevine:ready(Client));
on_client(request, Client, #{method := Method, path := Path} = Given) ->
    must(grapevine:request(Client, binary_to_atom(Method), Path, maps:get(body, Given, null)));
on_client(publish, Client, #{topic := Topic} = Given) ->
    must(grapevine:publish(Client, Topic, payload(Given), maps:get('after', Given, [])));
on_client(publish_numbers, Client, #{topic := Topic} = Given) ->
    length(lists:usort([must(grapevine:publish(Client, Topic, Each)) || Each <- numbers(Given)]));
on_client(members, Client, _) ->
    lists:sort([words([N, S]) || #{name := N, status := S} <- must(grapevine:members(Client))]);
on_client(record, Client, #{member := Member}) ->
    must(grapevine:record(Client, Member));
on_client(record, Client, _) ->
    must(grapevine:record(Client));
on_client(set_record, Client, #{key := Key, value := Value}) ->
    must(grapevine:set_record(Client, Key, Value));
on_client(delete_record, Client, #{key := Key}) ->
    must(grapevine:delete_record(Client, Key));
on_client(get, Client, #{key := Key}) ->
    text(must(grapevine:get(Client, Key)));
on_client(put, Client, #{key := Key} = Given) ->
    text(must(grapevine:put(Client, Key, payload(Given), maps:with([ttl_ms], Given))));
on_client(add, Client, #{key := Key, amount := Amount}) ->
    text(must(grapevine:add(Client, Key, Amount)));
on_client(change_set, Client, #{key := Key} = Given) ->
    [Add, Remove] = [maps:get(Each, Given, []) || Each <- [add, remove]],
    text(must(grapevine:change_set(Client, Key, Add, Remove)));
on_client(delete, Client, #{key := Key}) ->
    must(grapevine:delete(Client, Key));
on_client(entries, Client, #{prefix := Prefix}) ->
    length(must(grapevine:entries(Client, Prefix)));
on_client(list, Client, #{prefix := Prefix}) ->
    [text(Each) || Each <- must(grapevine:entries(Client, Prefix))];
on_client(set_size, Client, #{key := Key, add := Add}) ->
    map_get(element_count, must(grapevine:change_set(Client, Key, Add, [])));
on_client(lookup_each, Client, #{name := Name, count := Count}) ->
    Picks = [grapevine:pick(must(grapevine:lookup(Client, Name))) || _ <- lists:seq(1, Count)],
    length([Each || {ok, Each} <- Picks]);
on_client(ask, Client, #{name := Name} = Given) ->
    Options = maps:with([where, timeout], rename(timeout_ms, timeout, Given)),
    Result = must(grapevine:ask(Client, Name, payload(Given), Options)),
    #{answers := All, missing := Missing} = Result,
    Answers = [text([From, ": ", {bytes, Bytes}]) || #{member := From, payload := Bytes} <- All],
    lists:sort(Answers ++ [words([Member, "is missing"]) || Member <- maps:keys(Missing)]).

open(subscribe, Client, Given) -> grapevine:subscribe(Client, Given);
open(register, Client, #{name := Name} = Given) -> grapevine:register(Client, Name, Given);
open(lookup, Client, #{name := Name} = Given) -> grapevine:lookup(Client, Name, Given);
open(follow, Client, #{prefix := Prefix}) -> grapevine:follow(Client, Prefix);
open(serve, Client, #{name := Name}) -> grapevine:serve(Client, Name, fun echo/1).

echo(#{payload := <<"fail">>}) -> error(asked_to_fail);
echo(#{sender := Sender, payload := Payload}) -> [Sender, " asks ", Payload].

on_part(send, Publisher, #{topic := Topic} = Given) ->
    must(grapevine_publisher:publish(Publisher, Topic, payload(Given)));
on_part(send_numbers, Publisher, #{topic := Topic} = Given) ->
    length([must(grapevine_publisher:publish(Publisher, Topic, Each)) || Each <- numbers(Given)]);
on_part(Verb, Publisher, _) when is_pid(Publisher) ->
    case grapevine_publisher:Verb(Publisher) of
        {error, {publish_failed, All}} ->
            [
                text([text(First), "-", Last, " ", error_text(Error)])
             || #{first := First, last := Last, error := Error} <- All
            ];
        Result -> ok = must(Result), []
    end;
on_part(next, Part, _) ->
    case grapevine:next(Part, infinity) of
        {error, closed} -> none;
        Result -> describe(must(Result))
    end;
on_part(tally, Part, #{first := First, last := Last, size := Size}) ->
    tally(Part, First, Last, Size, []);
on_part(text, Part, #{key := Key}) ->
    must(grapevine:text(Part, Key, none));
on_part(copy, Part, _) ->
    [text(Each) || Each <- must(grapevine:followed(Part))];
on_part(changes, Part, _) ->
    [describe(Each) || Each <- map_get(changes, must(grapevine:next(Part, infinity)))];
on_part(cursor, Part, _) ->
    get({cursor, Part});
on_part(close, Part, _) ->
    grapevine:close(Part);
on_part(report, Part, #{status := Status} = Given) ->
    must(grapevine:report(Part, binary_to_atom(Status), maps:get(output, Given, <<>>)));
on_part(wait_for_drain, Part, _) ->
    must(grapevine:wait_for_drain(Part, infinity));
on_part(drain, Part, #{wait_ms := Wait}) ->
    must(grapevine:drain(Part, #{wait => Wait}));
on_part(drain_readers, Part, Given) ->
    Options = maps:with([timeout], rename(timeout_ms, timeout, Given)),
    #{readers := Readers, behind := Behind} = Result = must(grapevine:drain(Part, Options)),
    Result#{
        readers := lists:sort([fields([host, kind, count, state], Each) || Each <- Readers]),
        behind := lists:usort([Host || #{host := Host} <- Behind])
    };
on_part(wait, Part, #{count := Count}) ->
    must(grapevine:wait(Part, Count, infinity));
on_part(instances, Part, _) ->
    lists:sort([text(Each) || Each <- must(grapevine:instances(Part))]);
on_part(endpoints, Part, _) ->
    lists:sort([fields([id, endpoint, url], Each) || Each <- must(grapevine:instances(Part))]);
on_part(is_stale, Part, _) ->
    grapevine:is_stale(Part);
on_part(failed, Part, #{id := Id}) ->
    [grapevine:failed(Part, I) || I <- must(grapevine:instances(Part)), map_get(id, I) =:= Id];
on_part(call, Part, #{outcomes := Outcomes} = Given) ->
    Options = maps:with([is_idempotent, timeout], rename(timeout_ms, timeout, Given)),
    lists:last([call(Part, Outcomes, Options) || _ <- lists:seq(1, maps:get(count, Given, 1))]);
on_part(Picker, Part, _) when Picker =:= pick; Picker =:= random; Picker =:= nearest ->
    lists:usort([text(must(grapevine:Picker(Part))) || _ <- lists:seq(1, 500)]);
on_part(owners, Part, #{count := Count}) ->
    Keys = [text([<<"é"/utf8>>, Number]) || Number <- lists:seq(0, Count - 1)],
    [map_get(id, must(grapevine:owner(Part, Key))) || Key <- Keys].

call(Part, Outcomes, Options) ->
    put(tried, []),
    Attempt = fun(Instance, _) ->
        put(tried, [Instance | get(tried)]),
        case lists:nth(min(length(get(tried)), length(Outcomes)), Outcomes) of
            <<"ok">> -> ok;
            Kind -> {error, {binary_to_atom(Kind), asked_to_fail}}
        end
    end,
    Result =
        case grapevine:call(Part, Attempt, Options) of
            ok -> ok;
            {error, {Outcome, asked_to_fail}} -> Outcome;
            {error, Error} -> error_text(Error)
        end,
    Tried = get(tried),
    #{result => Result, attempts => length(Tried), instances => length(lists:usort(Tried))}.

%% Reads by messages, whereas the verb `next' reads by calls.
tally(_, First, Last, _, Kinds) when First > Last ->
    lists:reverse(Kinds);
tally(Part, First, Last, Size, Kinds) ->
    must(grapevine:active(Part, 1)),
    #{type := Kind, cursor := Cursor} = Item = receive {grapevine, Part, Sent} -> Sent end,
    receive {grapevine_passive, Part} -> put({cursor, Part}, Cursor) end,
    Expected = padded(First, Size),
    Seen = case Kinds of [Kind | _] -> Kinds; _ -> [Kind | Kinds] end,
    case Item of
        #{type := event, payload := Expected} -> tally(Part, First + 1, Last, Size, Seen);
        #{type := gap, first := First, last := End} -> tally(Part, End + 1, Last, Size, Seen);
        #{type := missed} -> tally(Part, First, Last, Size, Seen);
        _ -> lists:reverse(Kinds, [words(["wrong at", First])])
    end.

describe(#{type := event, topic := Topic, payload := Bytes}) ->
    words([event, Topic, {bytes, Bytes}]);
describe(#{type := gap} = Item) -> fields([type, first, last], Item);
describe(#{type := missed} = Item) -> fields([type, reason], Item);
describe(#{type := member, kind := Kind, member := #{name := Name}}) -> words([member, Kind, Name]);
describe(#{type := record, changes := Changes}) ->
    words([record, lists:join(",", [[K, "=", V] || {K, V} <- lists:sort(maps:to_list(Changes))])]);
describe(#{type := key} = Item) -> fields([type, key, entry], Item);
describe(#{type := service} = Item) -> fields([type, kind, instance], Item).

fields(Keys, Map) -> words([map_get(Key, Map) || Key <- Keys]).

words(Values) -> text(lists:join(" ", Values)).

text(undefined) -> <<"none">>;
text(Text) when is_binary(Text) -> Text;
text(Atom) when is_atom(Atom) -> atom_to_binary(Atom);
text(Number) when is_integer(Number) -> integer_to_binary(Number);
text({bytes, Bytes}) -> unicode:characters_to_binary(Bytes, latin1);
text(#{id := Id, host := Host, port := Port}) -> text([Id, "@", Host, ":", Port]);
text(#{type := set, elements := Elements}) -> text(lists:join(",", Elements));
text(#{type := counter, count := Count}) -> text(Count);
text(#{type := value, value := Value}) -> text({bytes, Value});
text([First | _] = String) when is_integer(First) -> list_to_binary(String);
text(Values) when is_list(Values) -> iolist_to_binary([text(Each) || Each <- Values]).
