# shellcheck shell=bash
# For clients/conformance/tool.sh.

# No busy waiting, few threads, and no crash dumps. The user's settings of rebar3 do not count.
VM_FLAGS="+sbwt none +sbwtdcpu none +sbwtdio none +S 2:2 +SDcpu 1:1 +SDio 2"
export ERL_FLAGS=$VM_FLAGS ERL_CRASH_DUMP_SECONDS=0 ERL_LIBS=
export REBAR_GLOBAL_CONFIG_DIR=$TOOLS REBAR_CACHE_DIR=$TOOLS REBAR_COLOR=none QUIET=1
# A relative path begins in the folder of tool.sh's caller.
DAEMON=$(cd "$OLDPWD" && realpath -m "${GRAPEVINE_BINARY:-$LIBRARY/../../build/dev/grapevine}")

task_missing() { absent erl rebar3 git openssl; }

# Debian has no formatter for Erlang, so only the form of lines is checked.
task_format() { sed -i 's/[[:space:]]*$//' {grapevine/{src,test},examples,conformance}/*.erl; }

task_lint() {
    if LC_ALL=C.UTF-8 grep -nP '^.{101}|\t|\s$' {grapevine/{src,test},examples,conformance}/*.erl; then
        echo "error: these lines have more than 100 columns, a tab, or a space at their end"
        return 1
    fi
    mkdir "$OUTSIDE/ebin"
    erlc -Werror +debug_info +warn_missing_spec +warn_unused_import +warn_export_vars \
        -o "$OUTSIDE/ebin" {grapevine/src,examples,conformance}/*.erl
    cd "$OUTSIDE" || exit
    erl -noshell -eval 'Found = [Each || {_, [_ | _]} = Each <- xref:d("ebin")],
        [io:format("error: xref: ~p~n", [Each]) || Each <- Found], halt(length(Found)).'
    if [[ ${GRAPEVINE_CLIENTS:-} == all ]]; then
        local plt=$TOOLS/otp.plt
        [[ -f $plt ]] || dialyzer --quiet --build_plt --output_plt "$plt" \
            --apps erts kernel stdlib crypto public_key ssl
        dialyzer --quiet --plt "$plt" -Wunmatched_returns ebin
    fi
    # What the scenarios cannot see: owners, credit, limits, certificates and secrets.
    erlc -Werror -o ebin "$LIBRARY"/grapevine/test/*.erl
    GRAPEVINE_BINARY=$DAEMON GRAPEVINE_LISTS=$OUTSIDE/lists erl -noshell -pa ebin \
        -eval 'halt(case eunit:test(grapevine_tests) of ok -> 0; _ -> 1 end).'
}

# The programs run on the application that rebar3 builds from a git URL, with the README's line.
task_install() {
    cd "$OUTSIDE" || exit
    mkdir -p clone/clients web/src
    cp -r "$LIBRARY" clone/clients/erlang
    git -C clone init --quiet --initial-branch main
    git -C clone add .
    git -C clone -c user.name=test -c user.email=test@example.com commit -q --no-gpg-sign -m copy
    cd web || exit
    readme_block erlang 1 | sed "s|/path/to/clone|$OUTSIDE/clone|" >rebar.config
    echo '{erl_opts, [warnings_as_errors]}.' >>rebar.config
    readme_block erlang 3 >src/web_app.erl
    readme_block erlang 4 >src/web_server.erl
    readme_block erlang 5 >src/caller.erl
    readme_block erlang 2 >src/hello.erl
    cp "$LIBRARY"/{conformance/driver,examples/chat}.erl src
    echo '{application, web, [{description, "An application"}, {vsn, "1"}, {mod, {web_app, []}},
        {applications, [kernel, stdlib, inets, grapevine]}]}.' >src/web.app.src
    rebar3 compile
    mkdir -p "$OUT"/lib/{grapevine,web}
    cp -rL _build/default/lib/web/ebin "$OUT/lib/web"
    cp -rL _build/default/lib/grapevine/clients/erlang/grapevine/ebin "$OUT/lib/grapevine"
    if [[ ${GRAPEVINE_CLIENTS:-} == all ]]; then
        (
            cd ../clone || exit
            eval "$(readme_block sh 1)"
            erl -noshell -eval '{ok, _} = grapevine:start(#{}), halt().'
        )
    fi
    # Standard output is for the program's own lines, so the log goes to standard error.
    local erl=(env "ERL_LIBS=$OUT/lib" "ERL_FLAGS=$VM_FLAGS" ERL_CRASH_DUMP_SECONDS=0 erl +Bd +fnu
        -noshell -kernel logger
        '[{handler, default, logger_std_h, #{config => #{type => standard_error}}}]')
    program driver-erlang "${erl[@]}" -run driver main
    program readme-erlang "${erl[@]}" -run hello main -run erlang halt
    program caller-erlang "${erl[@]}" -run caller main -run erlang halt
    program server-erlang "${erl[@]}" -web address '{127,0,0,1}' port 0 \
        -eval '{ok, _} = application:ensure_all_started(web, permanent).'
    program chat "${erl[@]}" -run chat main
}
