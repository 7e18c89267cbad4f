%% @private
%% Logs for a client or a publisher. A handler of `logger' runs in the process that logs, and may
%% publish, which waits for these two. So each has a writer, which starts with its first line.
-module(grapevine_log).

-export([later/1, flush/0]).

-include_lib("kernel/include/logger.hrl").

% At the limit, one line says that further ones are dropped.
-define(LINES_MAX, 1024).
% A handler may be waiting for the caller of `flush'.
-define(FLUSH_MS_MAX, 1000).

%% `Log' uses a macro of `logger', so that the line keeps its module for filters.
-spec later(Log :: fun(() -> ok)) -> ok.
later(Log) ->
    Writer = get(?MODULE),
    case is_pid(Writer) andalso process_info(Writer, message_queue_len) of
        {_, Count} when Count < ?LINES_MAX -> Writer ! {log, Log}, ok;
        {_, ?LINES_MAX} -> Writer ! {log, fun warn_of_dropped_lines/0}, ok;
        {_, _} -> ok;
        _ ->
            Owner = self(),
            put(?MODULE, proc_lib:spawn(fun() -> write(monitor(process, Owner)) end)),
            later(Log)
    end.

%% Waits for the lines of the calling process, because the node may end right after that process.
-spec flush() -> ok.
flush() ->
    case erase(?MODULE) of
        undefined -> ok;
        Writer ->
            Monitor = monitor(process, Writer),
            Writer ! stop,
            receive {'DOWN', Monitor, _, _, _} -> ok after ?FLUSH_MS_MAX -> ok end
    end.

write(OwnerMonitor) ->
    receive
        {log, Log} -> Log(), write(OwnerMonitor);
        {'DOWN', OwnerMonitor, _, _, _} -> ok;
        stop -> ok;
        _ForAHandler -> write(OwnerMonitor)
    end.

warn_of_dropped_lines() -> ?LOG_WARNING("grapevine: the log is too slow, so lines are dropped").
