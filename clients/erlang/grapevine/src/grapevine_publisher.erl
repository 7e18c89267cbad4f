%% @doc Publishes many events in order, from a buffer of 1 MiB. `grapevine:publisher/1' starts it.
%% It flushes and ends with the process that made it, or with its client.
-module(grapevine_publisher).
-behaviour(gen_server).

-export([publish/3, flush/1, close/1]).
-export([init/1, handle_call/3, handle_cast/2, handle_info/2, terminate/2, format_status/1]).
-export_type([failure/0]).

-include("grapevine_log.hrl").

%% A publisher numbers its events from 0. With `was_sent' they may have been published.
-type failure() :: #{
    first := non_neg_integer(), last := non_neg_integer(),
    error := grapevine:error(), was_sent := boolean()
}.

-define(TOPIC_BYTES_MAX, 128).
-define(PAYLOAD_BYTES_MAX, (1 bsl 20)).

-record(state, {
    sender :: pid(),
    outbox = grapevine_outbox:new() :: grapevine_outbox:outbox(),
    done_count = 0 :: non_neg_integer(),
    is_sending = false :: boolean(),
    is_closed = false :: boolean(),
    % Callers that wait for room, and callers that wait for a `done_count'.
    blocked = queue:new() :: queue:queue({gen_server:from(), binary()}),
    flushes = [] :: [{gen_server:from(), non_neg_integer()}]
}).
-type next() :: {noreply, #state{}} | {stop, normal, #state{}}.

%% @doc Appends the event to the buffer, and waits while that is full.
-spec publish(pid(), binary(), iodata()) -> ok | {error, grapevine:error()}.
publish(Publisher, Topic, Payload) when is_binary(Topic) ->
    case iolist_to_binary(Payload) of
        _ when byte_size(Topic) > ?TOPIC_BYTES_MAX ->
            {error, {invalid, <<"the topic has more than 128 bytes; shorten it">>}};
        Bytes when byte_size(Bytes) > ?PAYLOAD_BYTES_MAX ->
            {error, {invalid, <<"the payload has more than 1 MiB; split it">>}};
        Bytes -> grapevine_client:call(Publisher, {publish, grapevine_batch:entry(Topic, Bytes)})
    end.

%% @doc Waits for all earlier events. `publish_failed' has the failures since the last flush.
-spec flush(pid()) -> ok | {error, grapevine:error()}.
flush(Publisher) -> grapevine_client:call(Publisher, flush).

%% @doc Refuses further events, flushes, and ends the publisher.
-spec close(pid()) -> ok | {error, grapevine:error()}.
close(Publisher) -> grapevine_client:call(Publisher, close).

%% @private
-spec init({Owners :: [pid()], grapevine_sender:post(), pos_integer()}) -> {ok, #state{}}.
init({Owners, Post, Timeout}) ->
    _ = [monitor(process, Each) || Each <- Owners],
    {ok, #state{sender = grapevine_sender:start_link(Post, Timeout)}}.

%% @private
-spec handle_call(term(), gen_server:from(), #state{}) -> next() | {reply, term(), #state{}}.
handle_call({publish, _}, _, #state{is_closed = true} = State) -> {reply, {error, closed}, State};
handle_call({publish, Entry}, From, #state{blocked = Blocked} = State) ->
    advance(State#state{blocked = queue:in({From, Entry}, Blocked)});
handle_call(flush, From, #state{flushes = Flushes, outbox = Outbox} = State) ->
    advance(State#state{flushes = Flushes ++ [{From, grapevine_outbox:added_count(Outbox)}]});
handle_call(close, From, State) -> handle_call(flush, From, refuse_more(State));
handle_call(_, _, State) ->
    {reply, {error, {invalid, <<"this is no client; use the module grapevine_publisher">>}}, State}.

%% @private
-spec handle_cast(close, #state{}) -> next().
handle_cast(close, State) -> advance(refuse_more(State)).

%% @private
-spec handle_info(term(), #state{}) -> next().
handle_info({failed, Failure}, State) -> {noreply, fail(Failure, State)};
handle_info({sent, Next}, State) -> advance(State#state{done_count = Next, is_sending = false});
handle_info({gave_up, #{last := Last, error := Error}}, #state{outbox = Outbox} = State) ->
    Next = grapevine_outbox:added_count(Outbox),
    Later = #{first => Last + 1, last => Next - 1, error => unsent(Error), was_sent => false},
    Emptied = State#state{outbox = grapevine_outbox:discard(Outbox)},
    handle_info({sent, Next}, if Last + 1 < Next -> fail(Later, Emptied); true -> Emptied end);
handle_info({'DOWN', _, process, _, _}, State) -> advance(refuse_more(State));
handle_info(_, State) -> {noreply, State}.

%% @private
-spec terminate(term(), #state{}) -> ok.
terminate(_, _) -> grapevine_log:flush().

%% @private
%% Keeps payloads out of crash reports.
-spec format_status(gen_server:format_status()) -> gen_server:format_status().
format_status(Status) ->
    maps:merge(Status, maps:map(fun(_, _) -> hidden end, maps:with([state, message], Status))).

advance(State) ->
    case answer_flushes(send(admit(State))) of
        #state{is_closed = true, is_sending = false} = Next -> {stop, normal, Next};
        Next -> {noreply, Next}
    end.

admit(#state{blocked = Blocked, outbox = Outbox} = State) ->
    case queue:out(Blocked) of
        {{value, {From, Entry}}, Rest} ->
            case grapevine_outbox:add(Entry, Outbox) of
                {ok, Added} ->
                    gen_server:reply(From, ok),
                    admit(State#state{blocked = Rest, outbox = Added});
                full -> State
            end;
        {empty, _} -> State
    end.

send(#state{is_sending = true} = State) -> State;
send(#state{sender = Sender, outbox = Outbox, done_count = First} = State) ->
    case grapevine_outbox:take(Outbox) of
        {Count, Entries, Rest} ->
            grapevine_sender:send(Sender, First, Count, Entries),
            admit(State#state{outbox = Rest, is_sending = true});
        empty -> State
    end.

answer_flushes(#state{flushes = [{From, Count} | Rest], done_count = Done} = State) when
    Done >= Count
->
    {Failures, Outbox} = grapevine_outbox:take_failures(State#state.outbox),
    Result = if Failures =:= [] -> ok; true -> {error, {publish_failed, Failures}} end,
    gen_server:reply(From, Result),
    answer_flushes(State#state{flushes = Rest, outbox = Outbox});
answer_flushes(State) -> State.

refuse_more(#state{blocked = Blocked} = State) ->
    _ = [gen_server:reply(From, {error, closed}) || {From, _} <- queue:to_list(Blocked)],
    State#state{is_closed = true, blocked = queue:new()}.

fail(Failure, #state{outbox = Outbox} = State) ->
    ?LOG_LATER(error, "~ts", [grapevine:format_error({publish_failed, [Failure]})]),
    State#state{outbox = grapevine_outbox:add_failure(Failure, Outbox)}.

unsent({unavailable, Details}) -> {unavailable, Details#{was_sent := false}};
unsent(Error) -> Error.
