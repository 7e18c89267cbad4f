%% @private
%% Finds the daemon and the token. Failures are thrown, as `grapevine:error()'.
-module(grapevine_discovery).

-export([settings/1, find/1, given_token/1, hide/1]).
-export_type([settings/0, endpoint/0]).

-import(grapevine_values, [invalid/2, unavailable/2]).

%% The token is in a closure, so that crash reports and `sys:get_state/1' do not show it.
-type settings() :: #{atom() => binary() | pos_integer() | fun(() -> binary())}.
-type endpoint() :: #{
    url := binary(), token := fun(() -> binary()), token_file := binary(), ca := binary()
}.

-define(TEXTS, [url, state, token, token_file, overlay, ca]).
-define(SOCKET, "/run/grapevine/api.sock").

-spec hide(grapevine:options()) -> grapevine:options().
hide(#{token := Token} = Options) when not is_function(Token) ->
    Options#{token := fun() -> Token end};
hide(Options) -> Options.

%% What is neither in the options nor in the environment is empty.
-spec settings(grapevine:options()) -> settings().
settings(Options) ->
    Unknown = maps:keys(Options) -- [name, timeout | ?TEXTS],
    Unknown =:= [] orelse throw(invalid("unknown options ~0p; see grapevine:options()", [Unknown])),
    Timeout = maps:get(timeout, Options, 30000),
    is_integer(Timeout) andalso Timeout > 0 andalso Timeout < 1 bsl 31 orelse
        throw(invalid("the timeout must be from 1 to 2^31 - 1 milliseconds", [])),
    Texts = maps:from_list([{Key, text(setting(Key, Options))} || Key <- ?TEXTS]),
    #{url := Url, token := Token} = Texts,
    matches(Url, "^$|^(https?://|unix:).") orelse
        throw(invalid("'~ts' is no URL of a daemon; write http://HOST:PORT or unix:PATH", [Url])),
    matches(Token, "^[!-~]*$") orelse throw(invalid("the token must be ASCII without spaces", [])),
    Texts#{token := fun() -> Token end, timeout => Timeout}.

setting(token, #{token := Token}) when is_function(Token, 0) -> Token();
setting(Key, Options) when is_map_key(Key, Options) -> map_get(Key, Options);
setting(Key, #{state := _}) when Key =/= overlay -> "";
setting(token, #{token_file := _}) -> "";
setting(Key, _) -> os:getenv("GRAPEVINE_" ++ string:uppercase(atom_to_list(Key)), "").

text(Text) when is_binary(Text) -> Text;
text(Text) when is_list(Text) -> unicode:characters_to_binary(Text);
text(_) -> throw(invalid("the options ~0p must be strings or binaries", [?TEXTS])).

matches(Text, Pattern) -> re:run(Text, Pattern, [dollar_endonly]) =/= nomatch.

-spec find(settings()) -> endpoint().
find(#{token := Given, token_file := TokenFile, ca := Ca} = Settings) ->
    {Url, Beside} = locate(Settings),
    {Token, Source} =
        case {Given(), [File || File <- [TokenFile, Beside], File =/= <<>>]} of
            {<<>>, [File | _]} -> {read_token(File), File};
            {Text, _} -> {Text, <<>>}
        end,
    #{url => Url, token => fun() -> Token end, token_file => Source, ca => Ca}.

%% The token that is configured as text or as a file, or else an empty one.
-spec given_token(settings()) -> binary().
given_token(#{token := Given, token_file := File}) ->
    case Given() of
        <<>> when File =/= <<>> -> read_token(File);
        Text -> Text
    end.

%% The URL, and the file of the token that belongs to it.
locate(#{url := <<>>, state := <<>>}) ->
    Home =
        case os:getenv("XDG_STATE_HOME", "") of
            "" -> os:getenv("HOME", "") ++ "/.local/state";
            Folder -> Folder
        end,
    System = [{<<"unix:" ?SOCKET>>, <<>>} || {ok, _} <- [file:read_file_info(?SOCKET)]],
    first([text(Home ++ "/grapevine"), <<"/var/lib/grapevine">>], System);
locate(#{url := <<>>, state := State}) -> first([State], []);
locate(#{url := Url}) -> {string:trim(Url, trailing, "/"), <<>>}.

first(Folders, Fallback) ->
    case lists:flatmap(fun read_run/1, Folders) ++ Fallback of
        [Found | _] -> Found;
        [] ->
            Text = "no readable run.json in ~ts; start 'grapevine agent', or set GRAPEVINE_URL",
            throw(unavailable(Text, [lists:join(" or ", Folders)]))
    end.

read_run(Folder) ->
    try
        {ok, Text} = file:read_file(filename:join(Folder, "run.json")),
        case grapevine_json:decode(Text) of
            #{<<"socket">> := Path} -> [{<<"unix:", Path/binary>>, <<>>}];
            #{<<"http">> := Bound, <<"tls">> := HasTls} ->
                Address = re:replace(Bound, "^(0\\.0\\.0\\.0|\\[::\\]):", "127.0.0.1:"),
                Url = iolist_to_binary(["http", [$s || HasTls], "://", Address]),
                [{Url, filename:join(Folder, "token")}]
        end
    catch
        % No daemon of ours runs there.
        error:_ -> []
    end.

read_token(File) ->
    Text =
        case file:read_file(File) of
            {ok, Content} -> Content;
            {error, Why} -> throw(unavailable("cannot read the token in ~ts: ~0p", [File, Why]))
        end,
    case re:run(Text, "^(?:\\xEF\\xBB\\xBF)?\\s*([!-~]+)\\s*$", [{capture, [1], binary}]) of
        {match, [Token]} -> Token;
        nomatch -> throw(unavailable("~ts must contain the token, and nothing else", [File]))
    end.
