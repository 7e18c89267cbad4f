%% @private
%% Deletes a registration, and waits for its readers. It runs in the caller's process.
-module(grapevine_drain).

-export([fixed/2, readers/2]).

-include_lib("kernel/include/logger.hrl").

-import(grapevine_client, [call/2]).
-import(grapevine_time, [left/1]).

% The daemon refuses a longer wait.
-define(CONFIRM_MS_MAX, 120000).
% Lookups learn of a change within half of this.
-define(UNCONFIRMED_MS, 1000).
% For a daemon that works, but is busy.
-define(ANSWER_MS, 2000).

-spec fixed(grapevine:part(), non_neg_integer()) -> grapevine:result(grapevine:drain_result()).
fixed(Registration, Wait) ->
    leave(Registration, max(Wait, ?ANSWER_MS), fun(_) -> unconfirmed(Wait) end).

-spec readers(grapevine:part(), timeout()) -> grapevine:result(grapevine:drain_result()).
readers({Client, _, _} = Registration, Timeout) ->
    Deadline = grapevine_time:deadline(min(Timeout, ?CONFIRM_MS_MAX)),
    leave(Registration, left(Deadline), fun(Service) -> confirm(Client, Service, Deadline, 20) end).

leave({Client, _, Name}, Timeout, Continue) ->
    case call(Client, {part, Name, {leave, Timeout}}) of
        {ok, Service} ->
            _ = call(Client, {part, Name, abandon}),
            Continue(Service);
        {error, timeout} ->
            _ = call(Client, {part, Name, abandon}),
            give_up(grapevine_values:unavailable("the daemon does not answer", []), 0);
        Error -> Error
    end.

confirm(Client, Service, Deadline, Pause) ->
    Path = <<"services/", (grapevine_values:escape(Service))/binary, "/confirm">>,
    Body = grapevine_json:encode(#{drain => true, wait_ms => min(left(Deadline), ?CONFIRM_MS_MAX)}),
    case call(Client, {request, {<<"POST">>, Path, Body, {until, Deadline + ?ANSWER_MS}}}) of
        {ok, Answer} -> {ok, grapevine_values:drain_result(Answer)};
        {error, Error} ->
            case is_temporary(Error) andalso left(Deadline) > Pause of
                true ->
                    timer:sleep(Pause),
                    confirm(Client, Service, Deadline, min(2 * Pause, 500));
                false -> give_up(Error, min(left(Deadline), ?UNCONFIRMED_MS))
            end
    end.

is_temporary({unavailable, _}) -> true;
is_temporary({refused, #{status := 503}}) -> true;
is_temporary(_) -> false.

give_up(Error, Wait) ->
    ?LOG_WARNING("grapevine: the drain cannot be confirmed: ~ts", [grapevine:format_error(Error)]),
    unconfirmed(Wait).

unconfirmed(Wait) ->
    timer:sleep(Wait),
    {ok, #{is_confirmed => false, readers => [], behind => []}}.
