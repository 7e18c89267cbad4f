%% @private
%% Supervises the clients of `grapevine:start/1', so that they stop cleanly with the node.
-module(grapevine_app).
-behaviour(application).
-behaviour(supervisor).

-export([start/2, stop/1, init/1]).

-spec start(application:start_type(), term()) -> {ok, pid()}.
start(_Type, _Arguments) -> {ok, _} = supervisor:start_link({local, grapevine_sup}, ?MODULE, []).

-spec stop(term()) -> ok.
stop(_State) -> ok.

-spec init([]) -> {ok, {supervisor:sup_flags(), [supervisor:child_spec()]}}.
init([]) ->
    Client = grapevine:child_spec(#{}),
    Child = Client#{start := {grapevine, start_link, []}, restart => temporary},
    {ok, {#{strategy => simple_one_for_one}, [Child]}}.
