%% @private
%% The process that makes the requests of a publisher.
%%
%% It sends the publisher `{failed, Failure}' for each failure. A batch ends with `{sent, Next}',
%% or with `{gave_up, Failure}' if each later request would wait as long and fail in the same way.
-module(grapevine_sender).

-export([start_link/2, send/4]).
-export_type([post/0]).

-import(grapevine_time, [now_ms/0]).

%% Repeats a request as usual, but not after 429.
-type post() :: fun((Path :: binary(), {binary, binary()}) -> grapevine:result(term())).

% The daemon waits 30 seconds for a slow member.
-define(BUSY_MS_MAX, 60000).

-record(sender, {publisher :: pid(), post :: post(), timeout :: pos_integer()}).

-spec start_link(post(), Timeout :: pos_integer()) -> pid().
start_link(Post, Timeout) ->
    Sender = #sender{publisher = self(), post = Post, timeout = Timeout},
    proc_lib:spawn_link(fun() ->
        _ = monitor(process, Sender#sender.publisher),
        loop(Sender)
    end).

-spec send(pid(), First :: non_neg_integer(), Count :: pos_integer(), Entries :: binary()) -> ok.
send(Pid, First, Count, Entries) ->
    Pid ! {send, First, First + Count - 1, Entries},
    ok.

loop(#sender{publisher = Publisher} = Sender) ->
    receive
        {send, First, Last, Entries} ->
            Outcome = post(<<"batches">>, {binary, Entries}, Sender),
            Publisher ! finish(Outcome, First, Last, Entries, Sender),
            loop(Sender);
        {'DOWN', _, process, Publisher, _} -> ok
    end.

finish({failed, {refused, #{status := Status}}}, First, _, Entries, Sender) when Status < 500 ->
    singly(grapevine_batch:split(Entries), {sent, First}, Sender);
finish(Outcome, First, Last, _, Sender) -> report(Outcome, First, Last, Sender).

singly([{Topic, Payload} | Rest], {sent, Number}, Sender) ->
    Outcome = post(grapevine_values:event_path(Topic, []), {binary, Payload}, Sender),
    singly(Rest, report(Outcome, Number, Number, Sender), Sender);
singly(_, End, _) -> End.

report(ok, _, Last, _) -> {sent, Last + 1};
report({What, Error}, First, Last, #sender{publisher = Publisher}) ->
    Failure = #{first => First, last => Last, error => Error, was_sent => was_sent(Error)},
    Publisher ! {failed, Failure},
    case What of
        failed -> {sent, Last + 1};
        gave_up -> {gave_up, Failure}
    end.

was_sent({unavailable, #{was_sent := WasSent}}) -> WasSent;
% The client may have been killed during the request.
was_sent(Error) -> Error =:= closed.

post(Path, Body, Sender) -> post(Path, Body, now_ms() + ?BUSY_MS_MAX, 20, Sender).

post(Path, Body, BusyUntil, Pause, #sender{post = Post, timeout = Timeout} = Sender) ->
    Deadline = now_ms() + Timeout,
    Result = Post(Path, Body),
    Now = now_ms(),
    case Result of
        {ok, _} -> ok;
        {error, {refused, #{status := 429} = Why}} when Now < BusyUntil ->
            timer:sleep(min(BusyUntil - Now, max(Pause, maps:get(retry_after_ms, Why, 0)))),
            post(Path, Body, BusyUntil, min(2 * Pause, 500), Sender);
        {error, {refused, #{status := S}} = Error} when S =/= 401, S =/= 429, S =/= 503 ->
            {failed, Error};
        {error, {unavailable, #{was_sent := true}} = Error} when Now < Deadline -> {failed, Error};
        {error, {invalid, _} = Error} -> {failed, Error};
        {error, Error} -> {gave_up, Error}
    end.
