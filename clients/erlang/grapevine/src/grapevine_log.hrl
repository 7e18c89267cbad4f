-include_lib("kernel/include/logger.hrl").

%% Logs without waiting for the handlers: see grapevine_log.
-define(LOG_LATER(Level, Format, Values),
    grapevine_log:later(fun() -> ?LOG(Level, "grapevine: " Format, Values) end)
).
