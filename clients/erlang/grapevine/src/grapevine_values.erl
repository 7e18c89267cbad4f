%% @private
%% Turns the daemon's JSON into the maps that applications get, and builds errors.
-module(grapevine_values).

-export([item/1, member/1, entry/1, record/1, query_result/1, drain_result/1, refusal/3]).
-export([raw_entry/1, raw_page/1, invalid/2, unavailable/2, escape/1, event_path/2]).

-type object() :: #{binary() => term()}.

% These values become atoms. One that a newer daemon adds stays a binary.
-define(WORDS, [
    alive, suspect, dead, left, passing, warning, critical, value, counter, set, changed, removed,
    joined, updated, suspected, cleared, died, returned, forgotten, path,
    confirmed, assumed, behind, refused
]).

%% An item of the stream, with the name of its part. Of unknown items only the cursor counts.
-spec item(object()) -> {binary() | session, map()}.
item(#{<<"type">> := Type} = Json) ->
    Cursor = maps:get(<<"cursor">>, Json, <<>>),
    {maps:get(<<"subscription">>, Json, session), (item(Type, Json))#{cursor => Cursor}}.

item(<<"event">>, Json) ->
    Event = read([id, topic, publisher, sequence, published_at_ms], Json),
    Event#{type => event, payload => bytes(<<"payload">>, Json)};
item(<<"gap">>, Json) -> (read([publisher, first, last], Json))#{type => gap};
item(Type, Json) when Type =:= <<"missed">>; Type =:= <<"state_reload">> ->
    (read([reason], Json))#{type => missed};
item(<<"member">>, #{<<"kind">> := Kind, <<"member">> := Member}) ->
    #{type => member, kind => word(Kind), member => member(Member)};
item(<<"record">>, #{<<"member">> := Member, <<"changes">> := Changes}) ->
    #{type => record, member => Member, changes => record(Changes)};
item(<<"state">>, #{<<"key">> := Key, <<"entry">> := Entry}) ->
    #{type => key, key => Key, entry => if Entry =:= null -> undefined; true -> entry(Entry) end};
item(<<"service">>, #{<<"kind">> := Kind, <<"instance">> := Instance}) ->
    #{type => service, kind => word(Kind), instance => instance(Instance)};
item(<<"instances">>, #{<<"changed">> := Changed} = Json) ->
    Read = [{instance(Each), maps:get(<<"is_avoided">>, Each, false)} || Each <- Changed],
    (read([is_whole, removed], Json))#{type => instances, changed => Read, json => Changed};
item(<<"keys">>, #{<<"changed">> := Changed} = Json) ->
    ByKey = maps:from_list([{Key, entry(Each)} || #{<<"key">> := Key} = Each <- Changed]),
    (read([is_whole, removed], Json))#{type => keys, changed => ByKey};
item(<<"stale">>, #{<<"problem">> := #{<<"status">> := Status} = Problem}) ->
    #{type => stale, error => refusal(Status, Problem, <<>>)};
item(<<"query">>, #{<<"query">> := #{<<"id">> := Id, <<"from">> := #{<<"name">> := From}} = Q}) ->
    #{type => query, id => Id, sender => From, payload => bytes(<<"payload">>, Q)};
item(Type, Json) ->
    Others = [session, ended, position, paused, drain, removed],
    Known = read([id, reason, heartbeat_ms], Json),
    Known#{type => word(Type, Others), is_hidden => true}.

-spec member(object()) -> grapevine:member().
member(Json) -> read([id, name, status, addresses, labels, is_self], Json).

instance(#{<<"address">> := Address, <<"port">> := Port} = Json) ->
    Keys = [id, name, address, port, tags, metadata, weight, status, is_available],
    Host = re:replace(Address, ".*:.*", "[&]"),
    Authority = iolist_to_binary([Host | [[$:, integer_to_binary(Port)] || Port =/= 0]]),
    (read([host, host_id, labels, rtt_us | Keys], Json))#{
        endpoint => if Port =:= 0 -> Address; true -> Authority end,
        url => <<"http://", (binary:replace(Authority, <<"%">>, <<"%25">>))/binary>>
    }.

-spec entry(object()) -> grapevine:entry().
entry(Json) ->
    Entry = read([key, type, version, count, elements, element_count], Json),
    Entry#{value => bytes(<<"value">>, Json)}.

%% Reads a response with `raw=1': a line of JSON, then the bytes of its values.
-spec raw_entry(term()) -> grapevine:result(grapevine:entry()).
raw_entry(Body) -> read_raw(Body, fun(Json, Bytes) -> hd(raw_entries([Json], Bytes)) end).

-spec raw_page(term()) -> grapevine:result({[grapevine:entry()], Next :: binary() | null}).
raw_page(Body) ->
    read_raw(Body, fun(#{<<"entries">> := All, <<"next">> := Next}, Bytes) ->
        {raw_entries(All, Bytes), Next}
    end).

read_raw(Body, Read) ->
    try
        [Line, Bytes] = binary:split(Body, <<"\n">>),
        {ok, Read(grapevine_json:decode(Line), Bytes)}
    catch
        error:_ ->
            Message = <<"the daemon has sent malformed raw values; check its URL">>,
            {error, {unavailable, #{message => Message, was_sent => true}}}
    end.

raw_entries([#{<<"type">> := <<"value">>} = Json | Others], Bytes) ->
    {Value, Rest} = split_binary(Bytes, map_get(<<"value_bytes">>, Json)),
    % Without the copy, an entry that is kept would keep the whole page in memory.
    [(entry(Json))#{value := binary:copy(Value)} | raw_entries(Others, Rest)];
raw_entries([Json | Others], Bytes) -> [entry(Json) | raw_entries(Others, Bytes)];
raw_entries([], <<>>) -> [].

-spec record([object()]) -> #{binary() => binary() | undefined}.
record(Items) -> maps:from_list([{map_get(<<"key">>, I), bytes(<<"value">>, I)} || I <- Items]).

-spec query_result(object()) -> grapevine:query_result().
query_result(#{<<"answers">> := Answers, <<"missing">> := Missing}) ->
    #{
        answers => [
            #{member => Name, payload => bytes(<<"payload">>, Each)}
         || #{<<"member">> := #{<<"name">> := Name}} = Each <- Answers
        ],
        missing => maps:from_list([{N, R} || #{<<"name">> := N, <<"reason">> := R} <- Missing])
    }.

-spec drain_result(object()) -> grapevine:drain_result().
drain_result(#{<<"is_confirmed">> := IsConfirmed, <<"readers">> := All}) ->
    Readers = [read([host, kind, who, count, state, reason], Each) || Each <- All],
    Behind = [R || #{state := State} = R <- Readers, State =/= confirmed, State =/= assumed],
    #{is_confirmed => IsConfirmed, readers => Readers, behind => Behind}.

read(Keys, Json) ->
    maps:from_list([{Key, field(Key, maps:get(atom_to_binary(Key), Json, null))} || Key <- Keys]).

field(_, null) -> undefined;
field(Key, Value) when Key =:= status; Key =:= state; Key =:= type -> word(Value);
field(_, Value) -> Value.

word(Text) -> word(Text, ?WORDS).

word(Text, Words) -> hd([Word || Word <- Words, atom_to_binary(Word) =:= Text] ++ [Text]).

bytes(Key, Json) ->
    case Json of
        #{<<Key/binary, "_base64">> := Encoded} -> base64:decode(Encoded);
        #{Key := Text} when is_binary(Text) -> Text;
        #{} -> undefined
    end.

-spec refusal(integer(), grapevine_json:json(), RetryAfter :: binary()) -> grapevine:error().
refusal(Status, Problem, RetryAfter) when is_map(Problem) ->
    Texts = [{Key, maps:get(atom_to_binary(Key), Problem, <<>>)} || Key <- [detail, cure, field]],
    Pause = [{retry_after_ms, 1000 * S} || {S, <<>>} <- [string:to_integer(RetryAfter)], S >= 0],
    {refused, maps:from_list([{status, Status} | Texts ++ Pause])};
refusal(Status, _, RetryAfter) ->
    refusal(Status, #{<<"detail">> => format("HTTP ~b", [Status])}, RetryAfter).

-spec invalid(io:format(), [term()]) -> {invalid, binary()}.
invalid(Format, Values) -> {invalid, format(Format, Values)}.

-spec unavailable(io:format(), [term()]) -> {unavailable, #{message := _, was_sent := false}}.
unavailable(Format, Values) ->
    {unavailable, #{message => format(Format, Values), was_sent => false}}.

format(Format, Values) -> unicode:characters_to_binary(io_lib:format(Format, Values)).

%% The path that publishes one event.
-spec event_path(Topic :: binary(), After :: [binary()]) -> binary().
event_path(Topic, After) ->
    iolist_to_binary(["events?topic=", escape(Topic), [["&after=", escape(Id)] || Id <- After]]).

%% For a segment of a path, or a value of a query.
-spec escape(binary()) -> binary().
escape(Text) -> <<<<(escape_byte(Byte))/binary>> || <<Byte>> <= Text>>.

escape_byte(C) when C >= $a, C =< $z; C >= $A, C =< $Z; C >= $0, C =< $9 -> <<C>>;
escape_byte(C) when C =:= $-; C =:= $_; C =:= $.; C =:= $~ -> <<C>>;
escape_byte(C) -> <<$%, (binary:encode_hex(<<C>>))/binary>>.
