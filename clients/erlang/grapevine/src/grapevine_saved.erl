%% @private
%% The file in which a new client finds the last list of a lookup while its daemon is away.
%%
%% The rules are in clients/conformance/README.md. These functions run in the client's process.
%% They do not fail: the first failure of a node is logged.
-module(grapevine_saved).

-export([new/2, save/2, erase/1, load/1, touch/1, mark_followed/1, hold/2]).
-export_type([saved/0]).

-include_lib("kernel/include/file.hrl").
-include("grapevine_log.hrl").

-compile({no_auto_import, [erase/1]}).

-record(saved, {
    folder :: file:filename_all() | off,
    settings :: grapevine_discovery:settings(),
    wanted :: binary(),
    created_at = grapevine_time:now_ms() :: integer(),
    is_from_daemon = false :: boolean(),
    % The daemon's JSON by HOST_ID/ID. It is `unknown' until the first list, or the first `load'.
    instances = unknown :: #{binary() => grapevine_json:json()} | unknown
}).
-opaque saved() :: #saved{}.

-define(BYTES_MAX, (16 bsl 20)).
-define(AGE_SECONDS_MAX, 3600).
-define(MARK_SECONDS, 5).
-define(RESTART_WAIT_MS, 4000).

-spec new(grapevine_discovery:settings(), Wanted :: map()) -> saved().
new(Settings, #{name := Name, tags := Tags}) ->
    Folder = guarded(fun() -> folder(os:getenv("GRAPEVINE_LISTS", "")) end, off),
    #saved{folder = Folder, settings = Settings, wanted = grapevine_json:encode([Name, Tags])}.

%% Applies an item of the daemon, and writes or deletes the file.
-spec save(map(), saved()) -> saved().
save(_, #saved{folder = off} = Saved) -> Saved;
save(#{is_whole := IsWhole, removed := Removed, json := Changed}, Saved) ->
    Old = Saved#saved.instances,
    Kept = if IsWhole; Old =:= unknown -> #{}; true -> maps:without(Removed, Old) end,
    Next = Saved#saved{instances = maps:merge(Kept, by_key(Changed)), is_from_daemon = true},
    ok = guarded(fun() -> write(Next) end, ok),
    _ = guarded(fun() -> [delete(wait_mark_path(Next)) || has_folder(Next#saved.folder)] end, []),
    Next.

-spec erase(saved()) -> saved().
erase(Saved) -> save(#{is_whole => true, removed => [], json => []}, Saved).

%% Returns a recent list as an item of the daemon, unless the lookup has had a list.
-spec load(saved()) -> {map() | none, saved()}.
load(#saved{folder = Folder, instances = unknown} = Saved) when Folder =/= off ->
    {Item, Instances} = guarded(fun() -> read(Saved) end, {none, #{}}),
    {Item, Saved#saved{instances = Instances}};
load(Saved) -> {none, Saved}.

%% Keeps the file of a list that is in use from becoming too old.
-spec touch(saved()) -> ok.
touch(#saved{folder = Folder, instances = Instances} = Saved) when map_size(Instances) > 0 ->
    Now = os:system_time(second),
    Times = #file_info{atime = Now, mtime = Now},
    Touch = fun() ->
        case has_folder(Folder) andalso file:write_file_info(path(Saved), Times, [{time, posix}]) of
            ok -> ok;
            _ -> write(Saved)
        end
    end,
    guarded(Touch, ok);
touch(_) -> ok.

%% Says that a node has followed the list until the daemon went.
-spec mark_followed(saved()) -> ok.
mark_followed(#saved{is_from_daemon = true, instances = All} = Saved) when map_size(All) > 0 ->
    Mark = fun() ->
        Path = mark_path(Saved),
        _ = [must(file:write_file(Path, <<>>, [raw]), Path) || has_folder(Saved#saved.folder)],
        ok
    end,
    guarded(Mark, ok);
mark_followed(_) -> ok.

%% How long a loaded list must wait for the daemon, because it may have missed a drain. All lookups
%% of a node share one such wait. Unless `LimitMs' shortens it, it leaves a mark for later nodes.
-spec hold(saved(), LimitMs :: non_neg_integer()) -> non_neg_integer().
hold(#saved{created_at = CreatedAt} = Saved, LimitMs) ->
    Now = os:system_time(second),
    case guarded(fun() -> status(mark_path(Saved)) end, none) of
        #file_info{mtime = Time} when Now - Time < ?MARK_SECONDS -> 0;
        _ ->
            Begun = grapevine_time:now_ms() - guarded(fun() -> waited_ms(Saved) end, 0),
            Own = min(CreatedAt, Begun) + ?RESTART_WAIT_MS,
            Deadline = min(Own, persistent_term:get({?MODULE, restart}, Own)),
            persistent_term:put({?MODULE, restart}, Deadline),
            Left = max(0, Deadline - grapevine_time:now_ms()),
            _ = [guarded(fun() -> mark_waited(Saved) end, ok) || Left > 0, Left =< LimitMs],
            min(Left, LimitMs)
    end.

%% OTP gives the time of a file in whole seconds. Rounding it up ends no wait early.
waited_ms(Saved) ->
    case status(wait_mark_path(Saved)) of
        #file_info{mtime = Time} -> os:system_time(millisecond) - 1000 * (Time + 1);
        none -> 0
    end.

mark_waited(Saved) ->
    Path = wait_mark_path(Saved),
    case file:write_file(Path, <<>>, [raw, exclusive]) of
        {error, eexist} -> ok;
        Result -> must(Result, Path)
    end.

wait_mark_path(Saved) -> <<(path(Saved))/binary, ".waited">>.

mark_path(Saved) -> <<(path(Saved))/binary, ".followed">>.

folder("off") -> off;
folder("") ->
    case filelib:is_dir("/dev/shm") of
        true -> "/dev/shm/grapevine-lists-" ++ integer_to_list(grapevine_listener:own_user());
        false -> off
    end;
% This removes a last slash, which would hide a link.
folder(Given) -> filename:join([Given]).

%% Throws if another user could have written into the folder, or could read it.
has_folder(Folder) ->
    User = grapevine_listener:own_user(),
    case status(Folder) of
        none -> false;
        #file_info{type = directory, uid = User, mode = Mode} when Mode band 8#077 =:= 0 -> true;
        _ -> throw({Folder, "must be a folder of this user with the mode 700"})
    end.

%% It reads the token each time, because the token can be replaced.
path(#saved{folder = Folder, settings = Settings, wanted = Wanted}) ->
    #{url := Url, state := State, overlay := Overlay} = Settings,
    Facts = ["erlang", Url, State, Overlay, grapevine_discovery:given_token(Settings), Wanted],
    Hash = binary:encode_hex(crypto:hash(sha256, lists:join(0, Facts))),
    filename:join(Folder, <<(string:lowercase(Hash))/binary, ".json">>).

read(#saved{folder = Folder} = Saved) ->
    Status = has_folder(Folder) andalso status(path(Saved)),
    case is_record(Status, file_info) andalso not is_old(Status) of
        false -> {none, #{}};
        true when Status#file_info.size > ?BYTES_MAX -> throw({path(Saved), "is too large"});
        true -> parse(path(Saved))
    end.

parse(Path) ->
    Text = must(file:read_file(Path), Path),
    try
        #{<<"instances">> := [_ | _] = All} = grapevine_json:decode(Text),
        true = lists:all(fun(#{<<"weight">> := W}) -> is_integer(W) andalso W > 0 end, All),
        Json = #{<<"type">> => <<"instances">>, <<"changed">> => All},
        {_, Item} = grapevine_values:item(Json),
        {Item#{is_whole := true, removed := []}, by_key(All)}
    catch
        error:_ -> throw({Path, "is damaged"})
    end.

write(#saved{folder = Folder, instances = Instances} = Saved) when map_size(Instances) =:= 0 ->
    _ = [delete(path(Saved)) || has_folder(Folder)],
    ok;
write(#saved{folder = Folder, instances = Instances} = Saved) ->
    ok = must(make_folder(Folder), Folder),
    true = has_folder(Folder),
    Path = path(Saved),
    % A write can fail, and must not leave the old list behind.
    ok = delete(Path),
    Draft = <<Path/binary, ".", (binary:encode_hex(crypto:strong_rand_bytes(8)))/binary>>,
    Text = grapevine_json:encode(#{instances => maps:values(Instances)}),
    try
        ok = must(file:write_file(Draft, Text, [raw, exclusive]), Draft),
        ok = must(file:change_mode(Draft, 8#600), Draft),
        ok = must(file:rename(Draft, Path), Path)
    after
        delete(Draft)
    end,
    _ = [sweep(Folder) || is_first(sweep)],
    ok.

make_folder(Folder) ->
    case file:make_dir(Folder) of
        ok -> file:change_mode(Folder, 8#700);
        {error, eexist} -> ok;
        Error -> Error
    end.

%% It spares all but lists: saved keys do not expire, and the folder may have other uses.
sweep(Folder) ->
    [
        delete(Path)
     || Name <- must(file:list_dir(Folder), Folder),
        re:run(Name, "^[0-9a-f]{32,64}[.]json", [unicode]) =/= nomatch,
        Path <- [filename:join(Folder, Name)],
        #file_info{} = Status <- [status(Path)],
        is_old(Status)
    ].

by_key(All) ->
    Key = fun(#{<<"host_id">> := Host, <<"id">> := Id}) -> <<Host/binary, "/", Id/binary>> end,
    maps:from_list([{Key(Each), Each} || Each <- All]).

is_old(#file_info{mtime = Time}) -> os:system_time(second) - Time >= ?AGE_SECONDS_MAX.

status(Path) ->
    case file:read_link_info(Path, [raw, {time, posix}]) of
        {error, enoent} -> none;
        Result -> must(Result, Path)
    end.

delete(Path) ->
    case file:delete(Path, [raw]) of
        {error, enoent} -> ok;
        Result -> ok = must(Result, Path)
    end.

must(ok, _) -> ok;
must({ok, Value}, _) -> Value;
must({error, Why}, Path) -> throw({Path, ["cannot be used: ", file:format_error(Why)]}).

guarded(Work, Otherwise) ->
    try Work()
    catch
        Class:Why ->
            Text = describe(Class, Why),
            _ = [?LOG_LATER(warning, "cannot use saved lists: ~ts", [Text]) || is_first(failure)],
            Otherwise
    end.

describe(throw, {unavailable, _} = Error) -> grapevine:format_error(Error);
describe(throw, {Path, What}) when not is_atom(Path) -> io_lib:format("~ts ~ts", [Path, What]);
describe(_, Why) -> io_lib:format("~0tP", [Why, 8]).

is_first(What) ->
    persistent_term:get({?MODULE, What}, true) andalso
        persistent_term:put({?MODULE, What}, false) =:= ok.
