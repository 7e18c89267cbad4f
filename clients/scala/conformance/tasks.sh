# shellcheck shell=bash
# For clients/conformance/tool.sh.

# Short runs take half the processor time without the optimizing compiler.
QUICK=-XX:TieredStopAtLevel=1

# With a repository of its own, so that a test installs nothing for the user.
maven() {
    MAVEN_OPTS="${MAVEN_OPTS:-} $QUICK" mvn -B -q "-Dmaven.repo.local=$TOOLS/m2" \
        "-DjvmArgs=$QUICK" "$@"
}

task_missing() { absent javac mvn; }

task_format() { maven spotless:apply; }

# The other linter is the compiler, which task_install runs with -Xlint -Werror.
task_lint() { maven spotless:check; }

task_install() {
    cp -r ../java ../scala "$OUTSIDE"
    cd "$OUTSIDE" || exit
    maven --file java install
    maven --file scala install
    cd scala/conformance || exit
    cp ../examples/Chat.scala .
    readme_block scala 2 >Server.scala
    readme_block scala 3 >Caller.scala
    readme_block scala 1 >Hello.scala
    readme_block scala 4 >Watcher.scala
    maven scala:compile org.apache.maven.plugins:maven-dependency-plugin:3.8.1:copy-dependencies
    cp -r target/dependency/*.jar target/classes "$OUT"
    local java=(java "$QUICK" -cp "$OUT/*:$OUT/classes")
    program driver-scala "${java[@]}" Driver
    program readme-scala "${java[@]}" Hello
    program server-scala "${java[@]}" -Dhost=127.0.0.1 -Dport=0 Server
    program caller-scala "${java[@]}" Caller
    program own-test "${java[@]}" LibraryTest
    program chat "${java[@]}" Chat
}
