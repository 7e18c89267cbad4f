"""Random templates and awkward values, judged by the real reader of each format.

Each template is also filled with the word MARK. A value has stayed a value if the reader makes the
same of both files, apart from that word. GRAPEVINE_SEED repeats a run, and GRAPEVINE_SOAK=1 makes
it ten times as large, with a new seed.
"""

import dataclasses
import http.client
import json
import os
import random
import shutil
import socket
import subprocess
import tomllib
import unittest

import pytest
import yaml

from harness.daemons import BINARY, environment
from harness.waiting import PATIENCE
from renderers import RenderTest

pytestmark = [pytest.mark.scenario, pytest.mark.soak]

IS_SOAK = bool(os.environ.get("GRAPEVINE_SOAK"))
SEED = int(os.environ.get("GRAPEVINE_SEED") or (random.randrange(2**31) if IS_SOAK else 1))
CASES = 2000 if IS_SOAK else 200
MARK = "MARK"
# No format has a reason to refuse these between its double quotes.
MILD = ["a b", 'say "hi"', "it's", "a\\", "\\n", "a;b", "#a", "{a}", "a: b, c: d", "ü 😀", "(a)"]
WORDS = ["a.b", "n", "END", "---", "fd00::", "[fd00::1]:80", "//a", "true", "-a"]
PIECES = [*MILD, "", " ", "\n", "\t", "$SECRET", "${SECRET}", "$(touch RAN)", "`touch RAN`",
          "; touch RAN;", "a[$(touch RAN)]", "(touch RAN)", '"', "'", "\\", "}", "]", ")", "*/",
          '"""', "'''", "%[env(SECRET)]", "[env(SECRET)]", "a),concat(b", '", "b": "', "\u2028",
          "\u0085", "\nEND\n", "=", "!a", "&a", "*a"]


@dataclasses.dataclass
class Grammar:
    """Statements in which @ is the tag, and KEY a name that occurs once."""

    noise: list[str]  # Without a tag, but with quotes that a careless reader would count.
    quoted: list[str]  # These must accept MILD.
    others: list[str]
    # Here the author of the template gives a plain word a meaning, as in the name of a variable.
    naming: list[str] = dataclasses.field(default_factory=list)
    whole: str = "%s"
    separator: str = "\n"


SHELL = Grammar(
    noise=["# it's", '# "', "p 'a\n\"b'", 'p "a\n\'b"', 'cat <<END\n"\nEND', "p \\\" a#b",
           "cat <<-'END'\n\t'\n\tEND", "p $((1 << 2))", 'p "$(echo ")")"', 'p "${A:-"}"}"',
           'p `echo "a"`', "case a in a) p 1;; esac", "(p 1)", "p $# '\\'",
           'p "${A:-\'b\'}"', 'p "$(echo case)"'],
    quoted=['p "@"', 'p a"b @ c"d', 'p "a\n@"', 'p "$(printf %s. "@")"', 'p ${A:-"@"}',
            'A="@"; p "$A"; A=', 'p "${A}@"', 'p "${A:-"@"}"',
            '[ "@" = b ] || p 1', '# "@"'],
    others=["p @", "p '@'", "p '\"@\"'", 'p "$(printf %s @)"', 'p "`printf %s @`"', 'p "\\@"',
            'p "`printf %s "@"`"', 'p "a\nb" @ ""', 'p "${A:-@}"', 'cat <<END\n"@"\nEND',
            "cat <<'END'\n@\np 2\nEND", 'p "$(case a in a) printf %s @;; esac)"', "p 'a\n\"@\"'"],
    naming=['p "$@"', 'p "$A@"', 'p $(("@"))', 'B["@"]=1', '(("@"))'],
    whole="p() { for word; do printf '<%%s>' \"$word\"; done; }\n%s\n")
NGINX = Grammar(
    noise=['# "', "# it's", "set $a b\"c;", "set $a 'b\n\"';", 'set $a "b\n\'";', "set $a b#c;",
           'set $a \\";', 'if ($a = "}") {}'],
    quoted=['return 200 "@";', 'return 200 "a\nb @";', 'return 200 "${a}@";'],
    others=["return 200 a@;", "return 200 '@';", 'return 200 a="@";', "return 200 '\"@\"';",
            'return 200 "\\@";', 'set $a "b\nc"; return 200 a@; # "'],
    naming=['return 200 "$a@";'], whole="set $a a; set $aMARK a;\n%s\n")
HAPROXY = Grammar(
    noise=['# "', "acl KEY path /a#'", "acl KEY path '\"'", 'acl KEY path \\"'],
    quoted=['ANSWER "a@"', 'ANSWER a"b @"c', 'ANSWER "${SECRET}@"'],
    others=['ANSWER "@"', "ANSWER a@", "ANSWER 'a@'", "ANSWER '\"@\"'", 'ANSWER "%[str(@)]"',
            'ANSWER "%%@"', 'ANSWER %[str("@")]', 'ANSWER "\\@"'],
    naming=['ANSWER "a$A@"'], whole="%s\n")
JSON = Grammar(
    noise=['"KEY": "\\""', '"KEY": "\\\\"', '"KEY": ["\'", "#", "//"]'],
    quoted=['"KEY": "@"', '"KEY@": 1', '"KEY": [1, "a @ b"]'],
    others=['"KEY": @', '"KEY": "\\@"', "\"KEY\": '@'"], whole="{%s}", separator=",\n")
YAML = Grammar(
    noise=["KEY: it's", 'KEY: a"b', 'KEY: |\n  "a', "KEY: 'a\n  \"b'", 'KEY: "a\n  \'b"', '# "',
           "KEY: [ü, '😀']"],
    quoted=['KEY: "@"', 'KEY: {a: "@", b: ["@"]}', 'KEY:\n- "a @"', '"KEY@": 1',
            'KEY: "a\n  b @ c"', 'KEY: 1 # "@"'],
    others=["KEY: @", "KEY:\n- @", "KEY: {a: @ }", 'KEY: {a: b"@"}', 'KEY: a "@"', "KEY: '@'",
            'KEY: |\n  "@"', 'KEY: a\n  "@"', 'KEY: "a\n  @"', 'KEY: "\\@"', "KEY: [@]"])
TOML = Grammar(
    noise=["KEY = '\"'", 'KEY = """\n"a"""', "KEY = '''\n\"'''", '# "', "KEY = '\\'"],
    quoted=['KEY = "@"', '"KEY@" = 1', 'KEY = {a = ["@"]}', 'KEY = """\n"a @ b"\n"""'],
    others=["KEY = @", "KEY = '@'", "KEY = '\"@\"'", "KEY = '''\n\"@\"'''", 'KEY = "\\@"',
            'KEY = """a\\\n  @"""'],
    naming=["KEY@ = 1"])
PROPERTIES = Grammar(
    noise=["# a\\", "KEY = a\\\\", "KEY : a\\\n  b"],
    quoted=["KEY=@", "KEY @", "KEY@=1", "KEY=a\\\n  @b", "! @"], others=["KEY=\\@"])

READ_PROPERTIES = """
import java.io.FileInputStream;
import java.util.Properties;

class Read {
    static void print(String text) {
        text.chars().forEach(unit -> System.out.printf("\\\\u%04x", unit));
    }
    public static void main(String[] files) throws Exception {
        for (String file : files) {
            Properties read = new Properties();
            try (var in = new FileInputStream(file)) { read.load(in); }
            System.out.print("{\\"\\": \\"\\"");
            for (String key : read.stringPropertyNames()) {
                System.out.print(", \\""); print(key); System.out.print("\\": \\"");
                print(read.getProperty(key)); System.out.print("\\"");
            }
            System.out.println("}");
        }
    }
}
"""


@dataclasses.dataclass
class Case:
    text: str
    value: str
    must_pass: bool


def cases_of(grammar, rng):
    places = grammar.quoted + grammar.others + grammar.naming
    for number in range(CASES):
        place = places[number % len(places)]
        mixed = "".join(rng.choices(PIECES, k=rng.randint(1, 3)))
        value = rng.choice([rng.choice(MILD), mixed, mixed, rng.choice(WORDS)])
        if place in grammar.naming and (value in WORDS or value in ("", "a")):
            value = "a b"
        statements = [*rng.choices(grammar.noise, k=rng.randint(0, 3)), place]
        text = grammar.separator.join(statement.replace("KEY", f"k{index}")
                                      for index, statement in enumerate(statements))
        yield Case(grammar.whole % text, value, place in grammar.quoted and value in MILD)


def with_value(parsed, value):
    if isinstance(parsed, str):
        return parsed.replace(MARK, value)
    if isinstance(parsed, dict):
        return {with_value(key, value): with_value(item, value) for key, item in parsed.items()}
    return [with_value(item, value) for item in parsed] if isinstance(parsed, list) else parsed


class Formats(RenderTest):
    def render(self, name, grammar, adapt=lambda text, path: text):
        """Returns the renderer, and for each case that it has not refused: the case, its file, and
        the file with MARK. `adapt` may put a text into a frame that names its file."""
        print(f"replay: GRAPEVINE_SEED={SEED}")
        cases = list(cases_of(grammar, random.Random(f"{SEED} {name}")))
        render = self.renderer("")
        config = ""
        for number, case in enumerate(cases):
            self.put(f"{name}.{number}.v", case.value)
            # With other delimiters, because some statements have braces next to the tag.
            text = "{{=«« »»=}}" + adapt(case.text, f"r{number}").replace("@", "««k.v.value»»")
            render.write(f"t{number}", text)
            render.write(f"m{number}",
                         adapt(case.text, f"m{number}").replace("@", MARK))
            config += (f'[template.t{number}]\nsource = "t{number}"\ntarget = "r{number}"\n'
                       f'format = "{name}"\nread.k.keys = "{name}.{number}."\n')
        render.write("render.toml", config)
        output = render.run("--once", code=1)
        passed = []
        for number, case in enumerate(cases):
            if (render.folder / f"r{number}").exists():
                passed.append((case, f"r{number}", f"m{number}"))
                continue
            refusal = [line for line in output.splitlines() if f"(t{number})" in line]
            self.assertTrue(refusal, f"{case} is neither written nor refused")
            self.assertFalse(case.must_pass, f"{case}: {refusal}")
        self.assertGreater(len(passed), CASES // 5)
        return render, passed

    def compare(self, render, case, name, found, marked):
        self.assertEqual(found, with_value(marked, case.value), f"{case}\n{render.read(name)}")

    def test_shell(self):
        render, passed = self.render("shell", SHELL)
        for shell in ("dash", "bash"):
            for case, *names in passed:
                found, marked = (subprocess.run(
                    [shell, name], cwd=render.folder, capture_output=True, timeout=PATIENCE,
                    env={"PATH": os.environ["PATH"], "SECRET": "x"}).stdout.decode()
                    for name in names)
                self.assertFalse((render.folder / "RAN").exists(), case)
                self.compare(render, case, names[0], found, marked)

    def ask_proxy(self, render, passed, command):
        def get(path):
            connection = http.client.HTTPConnection("localhost")
            with socket.socket(socket.AF_UNIX) as connection.sock:
                connection.sock.settimeout(PATIENCE)
                if connection.sock.connect_ex(str(render.folder / "proxy.sock")) != 0:
                    return None
                connection.request("GET", f"/{path}")
                return connection.getresponse().read().decode()

        proxy = render.spawn(*command)
        render.wait(lambda: proxy.poll() is not None or get(passed[0][1]) is not None)
        self.assertIsNone(proxy.poll(), render.read("log"))
        for case, name, marked in passed:
            self.compare(render, case, name, get(name), get(marked))

    def test_nginx(self):
        render, passed = self.render("nginx", NGINX,
                                     lambda text, path: f"location = /{path} {{\n{text}}}\n")
        includes = "".join(f"include {name};\n" for _, *names in passed for name in names)
        folders = "".join(f"{kind}_temp_path t; "
                          for kind in ("client_body", "proxy", "fastcgi", "uwsgi", "scgi"))
        render.write("nginx.conf", "daemon off; master_process off; pid nginx.pid; events {}\n"
                     f"http {{ access_log off; {folders}\n"
                     f"server {{ listen unix:{render.folder}/proxy.sock;\n{includes}}} }}")
        self.ask_proxy(render, passed,
                       ["nginx", "-p", render.folder, "-c", "nginx.conf", "-e", "stderr"])

    def test_haproxy(self):
        def backend(text, path):
            answer = "http-request return status 200 content-type text/plain lf-string"
            return f"backend {path}\n{text.replace('ANSWER', answer)}"

        render, passed = self.render("haproxy", HAPROXY, backend)
        render.write("haproxy.cfg", "global\nmaxconn 100\n"
                     "defaults\nmode http\ntimeout client 1m\ntimeout server 1m\n"
                     f"timeout connect 1m\nfrontend all\nbind {render.folder}/proxy.sock\n"
                     "use_backend %[path,field(2,/)]\n" +
                     "".join(render.read(name) for _, *names in passed for name in names))
        self.ask_proxy(render, passed, ["haproxy", "-db", "-f", render.folder / "haproxy.cfg"])

    def check_data(self, name, grammar, parse):
        render, passed = self.render(name, grammar)
        for case, result, marked in passed:
            found = parse(render.read(result))
            # A bare word that parses is a number or a truth value, which MARK is not.
            if name == "yaml" or not case.text.rstrip("}").endswith(" @"):
                self.compare(render, case, result, found, parse(render.read(marked)))

    def test_json(self):
        self.check_data("json", JSON, json.loads)

    def test_yaml(self):
        self.check_data("yaml", YAML, lambda text: yaml.load(text, yaml.BaseLoader))

    def test_toml(self):
        self.check_data("toml", TOML, tomllib.loads)

    @unittest.skipUnless(shutil.which("javac"), "needs a JDK")
    def test_properties(self):
        render, passed = self.render("properties", PROPERTIES)
        lines = iter(subprocess.run(
            ["java", render.write("Read.java", READ_PROPERTIES),
             *(name for _, *names in passed for name in names)], cwd=render.folder, text=True,
            capture_output=True, timeout=5 * PATIENCE, check=True).stdout.splitlines())
        for case, name, _ in passed:
            self.compare(render, case, name, json.loads(next(lines)), json.loads(next(lines)))

    def test_no_control_character_reaches_a_terminal_or_a_log(self):
        odd = "a\u009b\u202eb"
        self.put("control", odd)
        render = self.renderer('[template.t]\ntarget = "t"\nformat = "words"\n'
                               'read.k.keys = "contro"\ntext = "{{k.l.value}}"')
        outputs = [render.run("--once", code=1)]
        url = ("--url", f"unix:{self.one.state}/api.sock")
        for more in (["list", "control"], ["get", "control", "--json"]):
            outputs.append(subprocess.run(
                [BINARY, "state", *more, *url], env=environment(), text=True,
                capture_output=True, check=True).stdout)
        ours, theirs = os.openpty()
        with open(ours, "rb", buffering=0) as terminal, open(theirs, "wb") as printed:
            subprocess.run([BINARY, "state", "get", "control", *url], env=environment(),
                           stdout=printed, check=True)
            outputs.insert(0, terminal.readline().decode())
        for output in outputs:
            self.assertIn("a\\u009b\\u202eb", output)
        self.assertEqual(json.loads(outputs[-1])["value"], odd)

    def test_check_finds_what_would_fail_later(self):
        template = '[template.t]\ntarget = "t"\nformat = "text"\nread.web.service = "web"\n'
        render = self.renderer(template + 'text = "{{#web}}{{prot}}{{/web}}"')
        self.assertIn("did you mean port?", render.run("--check", code=1))
        render.write("render.toml", template + 'source = "empty"')
        render.write("empty", "\n")
        self.assertIn("empty is empty", render.run("--check", code=1))
        render.write("render.toml", "[" + ".".join("a" * 400_000) + "]")
        self.assertIn("render.toml:1: a name has more than", render.run("--check", code=1))
        render.write("render.toml", "")
        (render.folder / "render.d").mkdir()
        render.run("--check")
        (render.folder / "render.d").chmod(0o777)
        self.assertIn("other users can change", render.run("--check", code=1))
        render.write("render.d/t.toml", '[template.t]\ntarget = "t"\nformat = "text"\ntext = "a"')
        self.assertIn("t.toml is not read", render.run("--once", code=1))
        self.assertEqual(render.read("render.d/t"), "")

    def test_no_file_of_the_daemon_takes_a_name_of_very_many_parts(self):
        files = self.renderer("")
        (files.folder / "services.d").mkdir()
        for name in ("agent.toml", "services.d/web.toml"):
            files.write("agent.toml", "")
            files.write(name, "[" + ".".join("a" * 20_000) + "]")
            done = subprocess.run(
                [BINARY, "agent", "--check", "--config", "agent.toml", "--services", "services.d"],
                cwd=files.folder, env=environment(), text=True, capture_output=True,
                timeout=PATIENCE)
            self.assertGreater(done.returncode, 0)
            self.assertIn("a name has more than 32 parts", done.stderr)

    def test_haproxy_gets_a_backend_for_each_service_without_the_odd_instances(self):
        for name, port, address, tags in (
                ("api", 81, "127.0.0.1", ["http"]), ("shop", 82, "127.0.0.1", ["http"]),
                ("db", 83, "127.0.0.1", []), ("portless", 0, "127.0.0.1", ["http"]),
                ("v+1", 84, "127.0.0.1", ["http"])):
            self.ask("PUT", f"/services/{name}",
                     {"name": name.strip("+1"), "port": port, "address": address, "tags": tags})
        render = self.renderer('''[template.t]
target = "t"
format = "haproxy"
check = ["haproxy", "-c", "-f", "{file}"]
env = ["LISTEN", "UNSET"]
read.all = { service = "*", tags = ["http"], group_by = "service" }
text = """
frontend all
    bind {{env.LISTEN}}{{#env.UNSET}} wrong{{/env.UNSET}}
{{#all}}
backend {{name}}
{{#instances}}
    server {{host}}-{{id}} {{endpoint}}
{{/instances}}
{{/all}}
"""''')
        output = render.run("--once", prefix=("env", "LISTEN=127.0.0.1:80"))
        self.assertIn("portless on one is left out", output)
        self.assertIn("also left out: v+1 on one", output)
        self.assertEqual(render.read("t").split(), (
            "frontend all bind 127.0.0.1:80 backend api server one-api 127.0.0.1:81 "
            "backend shop server one-shop 127.0.0.1:82").split())
