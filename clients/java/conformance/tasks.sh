# shellcheck shell=bash
# For clients/conformance/tool.sh.

# Short runs take half the processor time without the optimizing compiler.
QUICK=-XX:TieredStopAtLevel=1
PLUGINS=org.apache.maven.plugins

# With a repository of its own, so that a test installs nothing for the user.
maven() { MAVEN_OPTS="${MAVEN_OPTS:-} $QUICK" mvn -B -q "-Dmaven.repo.local=$TOOLS/m2" "$@"; }

formatter() {
    local version=1.24.0
    local jar=$TOOLS/google-java-format-$version-all-deps.jar
    [[ -f $jar ]] || maven "$PLUGINS:maven-dependency-plugin:3.8.1:copy" \
        "-Dartifact=com.google.googlejavaformat:google-java-format:$version:jar:all-deps" \
        "-DoutputDirectory=$TOOLS"
    find . -name '*.java' -exec java "$QUICK" -jar "$jar" "$@" {} +
}

task_missing() { absent javac mvn; }

task_format() { formatter --replace; }

task_lint() {
    formatter --dry-run --set-exit-if-changed
    find . -name '*.java' -exec \
        javac "-J$QUICK" -Werror -Xlint:all -Xdoclint:all,-missing -d "$OUTSIDE" {} +
}

task_install() {
    cp -r . "$OUTSIDE"
    cd "$OUTSIDE" || exit
    maven install
    cp examples/Chat.java conformance
    readme_block java 1 >conformance/Hello.java
    readme_block java 2 >conformance/Server.java
    maven --file conformance "$PLUGINS:maven-compiler-plugin:3.13.0:compile"
    cp -r target/*.jar conformance/target/classes "$OUT"
    program driver-java java -cp "$OUT/*:$OUT/classes" Driver
    program readme-java java -cp "$OUT/*:$OUT/classes" Hello
    program server-java java "$QUICK" -Dhost=127.0.0.1 -Dport=0 -cp "$OUT/*:$OUT/classes" Server
    program own-test java "$QUICK" -cp "$OUT/*:$OUT/classes" LibraryTest
    program chat java -cp "$OUT/*:$OUT/classes" Chat
}
