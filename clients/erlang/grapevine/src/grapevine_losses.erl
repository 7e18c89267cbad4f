%% @private
%% Reports the gaps of one subscription, with a limit on the rate of its lines. These functions run
%% in the client's process, which calls `flush/1' for the message `{flush_losses, PartName}'.
-module(grapevine_losses).

-export([add/2, flush/1]).

-include("grapevine_log.hrl").

% All libraries have this value: see "Losses" in clients/conformance/README.md.
-define(LINE_INTERVAL_MS, 10000).

%% `lost_count' has the events that no line has reported yet. While it is above 0, a timer runs.
-spec add(pos_integer(), grapevine_part:part()) -> grapevine_part:part().
add(Count, #{lost_count := 0, next_loss_line := Deadline, handle := {_, _, Name}} = Part) ->
    case grapevine_time:left(Deadline) of
        0 -> flush(Part#{lost_count := Count});
        Time ->
            _ = erlang:send_after(Time, self(), {flush_losses, Name}),
            Part#{lost_count := Count}
    end;
add(Count, #{lost_count := Earlier} = Part) -> Part#{lost_count := Earlier + Count}.

-spec flush(grapevine_part:part()) -> grapevine_part:part().
flush(#{lost_count := 0} = Part) -> Part;
flush(#{lost_count := Count, wanted := Wanted} = Part) ->
    Topics =
        case maps:get(topics, Wanted, []) of
            [_ | _] = Given -> lists:join(", ", [io_lib:format("~ts", [Each]) || Each <- Given]);
            _ -> ">"
        end,
    ?LOG_LATER(
        warning,
        "the subscription to '~ts' has lost ~b event(s), counted over all topics: "
        "the program has read too slowly, or a daemon was stopped or cut off; "
        "read faster or raise retention_bytes, and read the present state again",
        [Topics, Count]
    ),
    Part#{lost_count := 0, next_loss_line := grapevine_time:deadline(?LINE_INTERVAL_MS)}.
