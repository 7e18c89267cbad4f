%% @private
%% The format in which many events travel together, as in docs/reference/batches.md.
-module(grapevine_batch).

-export([entry/2, split/1, item/2]).

-spec entry(binary(), binary()) -> binary().
entry(Topic, Payload) ->
    <<(byte_size(Topic)), (byte_size(Payload)):32, Topic/binary, Payload/binary>>.

%% Raises an error for a malformed batch.
-spec split(binary()) -> [{Topic :: binary(), Payload :: binary()}].
split(<<Short, Long:32, Topic:Short/binary, Payload:Long/binary, Rest/binary>>) ->
    [{Topic, Payload} | split(Rest)];
split(<<>>) -> [].

%% Reads an item `batch' with its entries, and returns the name of its subscription too.
-spec item(#{binary() => term()}, binary()) -> {binary(), #{type := batch, items := [map()]}}.
item(#{<<"subscription">> := Name} = Json, Entries) ->
    Before = grapevine_part:position(maps:get(<<"cursor">>, Json, <<>>)),
    {Name, #{type => batch, items => items(split(Entries), 0, Before, reader(Json))}}.

%% An entry without a topic only changes the cursor, which the next entry does too.
items([{<<>>, _} | [_ | _] = Rest], Index, Before, Read) -> items(Rest, Index + 1, Before, Read);
items([Entry | Rest], Index, Before, Read) ->
    [Read(Entry, Index, Before) | items(Rest, Index + 1, #{}, Read)];
items([], _, _, _) -> [].

reader(#{<<"publisher">> := Publisher, <<"epoch">> := Epoch, <<"sequence">> := First} = Json) ->
    #{<<"life">> := Life, <<"offset">> := Offset, <<"published_at_ms">> := Time} = Json,
    Channel = integer_to_binary(maps:get(<<"channel">>, Json, 0)),
    Prefix = iolist_to_binary([Publisher, $-, integer_to_binary(Epoch), $-]),
    Stream = iolist_to_binary([Prefix, Channel]),
    Suffix = [[$-, Channel] || Channel =/= <<"0">>],
    fun({Topic, Payload}, Index, Before) ->
        Digits = integer_to_binary(First + Index),
        At = [<<"at:">>, Life, $-, integer_to_binary(Offset + Index + 1)],
        Cursor = Before#{<<"at">> => At, Stream => [Stream, $:, Digits]},
        case Topic of
            <<>> -> #{is_hidden => true, cursor => Cursor};
            _ ->
                % Without the copies, an event that is kept would keep the whole batch in memory.
                #{
                    type => event, id => iolist_to_binary([Prefix, Digits, Suffix]),
                    topic => binary:copy(Topic), payload => binary:copy(Payload), cursor => Cursor,
                    publisher => Publisher, sequence => First + Index, published_at_ms => Time
                }
        end
    end.
