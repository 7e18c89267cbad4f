%% @private
%% Deadlines, in milliseconds of the monotonic clock.
-module(grapevine_time).

-export([now_ms/0, deadline/1, left/1]).
-export_type([deadline/0]).

-type deadline() :: integer() | infinity.

-spec now_ms() -> integer().
now_ms() -> erlang:monotonic_time(millisecond).

%% The clock rounds down, and no wait may end early.
-spec deadline(integer() | infinity) -> deadline().
deadline(infinity) -> infinity;
deadline(Timeout) -> now_ms() + Timeout + 1.

-spec left(deadline()) -> timeout().
left(infinity) -> infinity;
left(Deadline) -> max(0, Deadline - now_ms()).
