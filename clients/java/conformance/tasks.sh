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
    find . ../../tests/frameworks ../../bench -name '*.java' \
        -exec java "$QUICK" -jar "$jar" "$@" {} +
}

is_everything() { [[ ${GRAPEVINE_CLIENTS:-} == all ]]; }

shop() {
    readme_block java 2 | replace 'class Server' 'class Shop' |
        replace 'new Service("web")' 'new Service(System.getenv("SERVICE"))' |
        replace 'server.createContext(' 'var orders = new Orders(client); server.createContext(' |
        replace 'exchange.sendResponseHeaders(200, 0);' '' |
        replace 'exchange.getResponseBody().write("hello".getBytes());' 'orders.handle(exchange);'
}

# The lines of the README, with jobs that wait for a file.
worker() {
    cat <<JAVA
import grapevine.*;
public class Mailer {
  public static void main(String[] arguments) {
    $(readme_block java 5)
  }
  static void sendMail(String text) throws InterruptedException {
    System.getLogger("shop").log(System.Logger.Level.INFO, text); // The logger adds its hook.
    System.out.println("begun");
    while (!new java.io.File(System.getenv("GATE")).exists()) Thread.sleep(10);
    if (text.equals("fail")) throw new IllegalStateException("asked to fail");
  }
}
JAVA
}

install_newest_adapter() {
    local version=25.0.2
    local jdk=$TOOLS/openjdk-$version
    [[ -x $jdk/bin/java ]] || micromamba create --quiet --yes --prefix "$jdk" \
        --override-channels --channel conda-forge "openjdk=$version"
    program "other-adapter-java-${version%%.*}" "$jdk/bin/java" -cp "$OUT/*:$OUT/classes" AdapterDriver
}

task_missing() {
    absent javac mvn
    if is_everything; then absent micromamba; fi
}

task_format() { formatter --replace; }

task_lint() {
    formatter --dry-run --set-exit-if-changed
    local version
    version=$(sed -n '/>jackson-core</{n;s/[^0-9.]//gp}' pom.xml)
    local jackson=$TOOLS/m2/com/fasterxml/jackson/core/jackson-core/$version/jackson-core-$version.jar
    [[ -f $jackson ]] || maven "$PLUGINS:maven-dependency-plugin:3.8.1:resolve"
    version=$(sed -n '/>sdk</{n;s/[^0-9.]//gp}' openfeature/pom.xml)
    local sdk=$TOOLS/sdk-$version.jar
    [[ -f $sdk ]] || maven "$PLUGINS:maven-dependency-plugin:3.8.1:copy" \
        "-Dartifact=dev.openfeature:sdk:$version" "-DoutputDirectory=$TOOLS"
    # The driver and the examples are in no module. The SDK has annotations whose classes it lacks.
    find . ../../tests/frameworks -name '*.java' ! -name module-info.java -exec \
        javac "-J$QUICK" -Werror -Xlint:all,-classfile -Xdoclint:all,-missing \
        -cp "$jackson:$sdk" -d "$OUTSIDE" {} +
}

task_install() {
    cp -r . "$OUTSIDE"
    cd "$OUTSIDE" || exit
    local installed=$TOOLS/m2/example/grapevine/grapevine-client/0.9.0/grapevine-client-0.9.0
    rm -f "$installed"*
    maven install
    jar "-J$QUICK" --list --file "$installed-sources.jar" | grep -x grapevine/Client.java
    cp examples/Chat.java conformance
    readme_block java 2 >conformance/Server.java
    readme_block java 3 >conformance/Caller.java
    readme_block java 1 >conformance/Hello.java
    shop >conformance/Shop.java
    worker >conformance/Mailer.java
    maven --file conformance "$PLUGINS:maven-compiler-plugin:3.13.0:compile"
    cp -r conformance/target/classes "$OUT"
    # Under this name, a jar that does not name its module would be the module "library".
    cp "$installed.jar" "$OUT/library.jar"
    program driver-java java -cp "$OUT/*:$OUT/classes" Driver
    program readme-java java -p "$OUT/library.jar" --add-modules grapevine.client \
        -cp "$OUT/classes" Hello
    program server-java java "$QUICK" -Dhost=127.0.0.1 -Dport=0 -cp "$OUT/*:$OUT/classes" Server
    program shop-java java "$QUICK" -Dhost=127.0.0.1 -Dport=0 -cp "$OUT/*:$OUT/classes" Shop
    program worker-java java "$QUICK" -cp "$OUT/*:$OUT/classes" Mailer
    program caller-java java "$QUICK" -cp "$OUT/library.jar:$OUT/classes" Caller
    program adapter-java java -cp "$OUT/*:$OUT/classes" AdapterDriver
    program own-test java "$QUICK" -cp "$OUT/*:$OUT/classes" LibraryTest
    program chat java -cp "$OUT/*:$OUT/classes" Chat
    if is_everything; then install_newest_adapter; fi
}
