%% @doc JSON, with the same terms as the module `json' of OTP 27.
-module(grapevine_json).

-export([encode/1, decode/1]).
-export_type([json/0]).

-type json() :: atom() | number() | binary() | [json()] | #{atom() | binary() => json()}.

%% @doc Throws `{invalid, Message}' for a term that JSON cannot express.
-spec encode(json()) -> binary().
encode(Term) -> iolist_to_binary(write(Term)).

write(Word) when is_boolean(Word); Word =:= null -> atom_to_binary(Word);
write(Number) when is_integer(Number) -> integer_to_binary(Number);
write(Number) when is_float(Number) -> float_to_binary(Number, [short]);
write(List) when is_list(List) -> [$[, lists:join($,, [write(Each) || Each <- List]), $]];
write(Map) when is_map(Map) ->
    [${, lists:join($,, [[quote(K), $:, write(V)] || {K, V} <- maps:to_list(Map)]), $}];
write(Text) -> quote(Text).

quote(Atom) when is_atom(Atom) -> quote(atom_to_binary(Atom));
quote(Text) when is_binary(Text) -> [$", escape(Text), $"];
quote(_) -> throw({invalid, <<"use only maps, lists, binaries, numbers and atoms">>}).

escape(Text) ->
    case split_binary(Text, plain_bytes(Text, 0)) of
        {Plain, <<>>} -> [Plain];
        {Plain, <<C, Rest/binary>>} when C < 128 ->
            [Plain, "\\u00", binary:encode_hex(<<C>>) | escape(Rest)];
        _ -> throw({invalid, <<"a text is not UTF-8; write it as <<\"...\"/utf8>>">>})
    end.

%% The length of the prefix that needs no escapes.
plain_bytes(<<C, Rest/binary>>, N) when C >= 32, C < 128, C =/= $", C =/= $\\ ->
    plain_bytes(Rest, N + 1);
plain_bytes(<<C/utf8, Rest/binary>>, N) when C >= 128 ->
    plain_bytes(Rest, N + byte_size(<<C/utf8>>));
plain_bytes(_, N) -> N.

%% @doc Keys become binaries. Raises an error for a text that is not JSON.
-spec decode(binary()) -> json().
decode(Text) ->
    {Term, Rest} = value(skip(Text)),
    <<>> = skip(Rest),
    Term.

skip(<<C, Rest/binary>>) when C =:= $\s; C =:= $\n; C =:= $\r; C =:= $\t -> skip(Rest);
skip(Text) -> Text.

value(<<"true", Rest/binary>>) -> {true, Rest};
value(<<"false", Rest/binary>>) -> {false, Rest};
value(<<"null", Rest/binary>>) -> {null, Rest};
value(<<$", Rest/binary>>) -> string(Rest, []);
value(<<$[, Rest/binary>>) -> array(skip(Rest), []);
value(<<${, Rest/binary>>) -> object(skip(Rest), []);
value(Text) -> number(Text, []).

array(<<$], Rest/binary>>, []) -> {[], Rest};
array(Text, Values) ->
    {Value, After} = value(Text),
    case skip(After) of
        <<$,, Rest/binary>> -> array(skip(Rest), [Value | Values]);
        <<$], Rest/binary>> -> {lists:reverse(Values, [Value]), Rest}
    end.

object(<<$}, Rest/binary>>, []) -> {#{}, Rest};
object(<<$", Text/binary>>, Pairs) ->
    {Key, AfterKey} = string(Text, []),
    <<$:, AfterColon/binary>> = skip(AfterKey),
    {Value, After} = value(skip(AfterColon)),
    case skip(After) of
        <<$,, Rest/binary>> -> object(skip(Rest), [{Key, Value} | Pairs]);
        <<$}, Rest/binary>> -> {maps:from_list([{Key, Value} | Pairs]), Rest}
    end.

string(Text, Before) ->
    case split_binary(Text, plain_bytes(Text, 0)) of
        {Plain, <<$", Rest/binary>>} -> {iolist_to_binary([Before, Plain]), Rest};
        {Plain, <<$\\, Escape/binary>>} ->
            {Character, Rest} = unescape(Escape),
            string(Rest, [Before, Plain, Character])
    end.

unescape(<<$u, Hex:4/binary, After/binary>>) ->
    case {binary:decode_hex(Hex), After} of
        {<<C/utf16>>, _} -> {<<C/utf8>>, After};
        {High, <<"\\u", Low:4/binary, Rest/binary>>} ->
            <<C/utf16>> = <<High/binary, (binary:decode_hex(Low))/binary>>,
            {<<C/utf8>>, Rest}
    end;
unescape(<<C, Rest/binary>>) when C =:= $"; C =:= $\\; C =:= $/ -> {C, Rest};
unescape(<<C, Rest/binary>>) ->
    {map_get(C, #{$b => $\b, $f => $\f, $n => $\n, $r => $\r, $t => $\t}), Rest}.

number(<<C, Rest/binary>>, Read) when C >= $0, C =< $9; C =:= $-; C =:= $+; C =:= $. ->
    number(Rest, [C | Read]);
number(<<C, Rest/binary>>, Read) when C =:= $e; C =:= $E ->
    % Erlang needs a fraction before an exponent.
    number(Rest, [C | ["0." || not lists:member($., Read)]] ++ Read);
number(Rest, Read) ->
    Text = lists:reverse(lists:flatten(Read)),
    case lists:member($., Text) of
        true -> {list_to_float(Text), Rest};
        false -> {list_to_integer(Text), Rest}
    end.
