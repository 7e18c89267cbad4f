"""Makes requests from the daemon's OpenAPI document and from Consul's routes, and mutates them.

Most values come from short lists, so that requests meet the objects of earlier ones. All addresses
are loopback or reserved for documentation, and no command names a program that exists.
"""

import base64
import copy
import dataclasses
import gzip
import json
import urllib.parse

from harness.agents import KEY, OTHER_KEY

SERVICES = ["web", "web", "web", "db"]
MEMBERS = ["one", "two", "two"]
ADDRESSES = ["127.0.0.1:9", "192.0.2.1:9471", "[::1]:9", "localhost:9", "seed.invalid"]
TOPICS = ["build.done", "build.*", ">", "consul.event"]
SQL = ["select * from members", "select count(*) as n from members", "select ?, 1e999, x'ff'",
       "select sum(record_number('load')) as load from members", "select * from services",
       "select cast(x'ff00' as text) as n", "select 9223372036854775807 + 1, -1e999, null",
       "select abs(-9223372036854775808)", "select zeroblob(2000000000)", "pragma table_list",
       "select json_extract('{', '$')", "select 1; select 2", "select name from members limit 'x'"]
FILTERS = ['Service.Service == "web"', '"a" in Service.Tags', 'Node matches "o.*"', "Port != 80",
           'not (Status == passing or Name is empty)', 'Meta.dc == "fra"', 'ServiceName == web']
# By the name of a parameter or field.
WORDS = {
    "overlay": ["demo"] * 12 + ["spare"], "overlays": ["demo", "*"], "service": SERVICES,
    "services": SERVICES, "name": SERVICES, "id": SERVICES, "member": MEMBERS, "host": MEMBERS,
    "from": [*MEMBERS, "oldest", "now"], "to": MEMBERS, "without": MEMBERS, "member_name": ["m"],
    "key": ["load", "load", "color", "set"], "keys": [KEY, OTHER_KEY, "open"],
    "value": ["1", "2.5", "blue", "1e308", "-1e308", "nan"], "topic": ["build.done"],
    "topics": TOPICS, "subscriber_topics": TOPICS, "seeds": ADDRESSES, "advertise": ADDRESSES,
    "bind": ["127.0.0.1:0", "127.0.0.1:0", "[::]:0", "lo:0", "192.0.2.1:9471"],
    "address": ["127.0.0.1", "192.0.2.1", "::1", "web.invalid"], "multicast": ["off", "on"],
    "target": ["127.0.0.1:9", "http://127.0.0.1:9/", "/", "https://web.invalid/"],
    "method": ["GET", "push-pull", "push-sum", "extrema"], "command": ["/nonexistent/program"],
    "status": ["alive", "dead", "passing", "critical"], "label": ["dc=fra", "dc!=*"],
    "filter": ["dc=fra"], "sort": ["name", "rtt"], "of": ["count", "mean", "sum", "max", "min"],
    "policy": ["all", "near", "local", "none", "zone:fra"], "service_policy": ["all", "near"],
    "spread": ["dc"], "group_by": ["dc"], "zone_label": ["dc"], "summary_path": ["dc"],
    "part": ["records", "events", "state", "state:c"], "sql": SQL, "kind": ["member"],
    "problem": ["crashed:web"], "link": ["experiment=rumor&members=20"], "version": [""],
    "do": ["kill", "partition", "clog", "add", "heal"], "check": ["ttl"],
}
ODD_TEXTS = ["", " ", ".", "..", "/", "*", ">", "%", "%zz", "\0", "a\r\nb: c", "\x7f", '"', "\\",
             "{}", "{0}%s%n", "é", "\u2028", "😀", "\ufeff", "\ud800", "\udcff", "'", "=", ",", ":",
             "[", "a..b", "gv.x", "_check:x", "WEB", "-1", "1e999", "0.0.0.0", "[::]:65536", "0s",
             "9999999999h", "0" * 32, "f" * 16 + "-18446744073709551615"]
ODD_NUMBERS = [0, -1, 1, 0.5, -0.0, 1e308, 5e-324, 10 ** 30,
               *(2 ** bits + step for bits in (8, 16, 31, 32, 48, 53, 63, 64) for step in (-1, 0)),
               -2 ** 63]
LENGTHS = [size + step for size in (32, 63, 128, 255, 512, 768, 1024, 4096, 8192, 65536)
           for step in (0, 1)]
HEADERS = [
    ("Accept", "*/*;q=0"), ("Accept", "text/html"), ("Accept-Encoding", "gzip"),
    ("Content-Type", "text/plain"), ("Content-Type", "application/json; charset=utf-16"),
    ("Content-Type", "application/x-www-form-urlencoded"), ("Content-Encoding", "gzip"),
    ("Content-Encoding", "br"), ("Authorization", "Bearer"), ("Authorization", "Basic YTpi"),
    ("X-Consul-Token", "none"), ("Origin", "http://other.invalid"), ("Origin", "null"),
    ("Sec-Fetch-Site", "cross-site"), ("Forwarded", "for=192.0.2.1"), ("Host", "[::1"),
    ("X-Forwarded-Host", "proxy.invalid"), ("X-Forwarded-Prefix", "/below"), ("If-Match", '"1"'),
    ("If-None-Match", '*, W/"1"'), ("Last-Event-ID", "0-0"), ("Expect", "100-continue"),
    ("Connection", "Upgrade"), ("Upgrade", "h2c"), ("Sec-WebSocket-Protocol", "grapevine.v1"),
    ("Range", "bytes=5-1"), ("User-Agent", "reader/1"), ("Transfer-Encoding", "gzip"),
    ("Transfer-Encoding", "chunked"), ("Content-Length", "-1"), ("Content-Length", "3"),
    ("Content-Length", str(2 ** 64))]
UPGRADE = [("Connection", "Upgrade"), ("Upgrade", "websocket"), ("Sec-WebSocket-Version", "13"),
           ("Sec-WebSocket-Key", "AAAAAAAAAAAAAAAAAAAAAA==")]
SOCKETS = {"openSocket": "SocketRequest", "openLab": "LabRequest"}
# These end the work of an overlay, so they mostly get the spare one.
DISTURBING = {"removeOverlay", "leaveOverlay", "changeOverlay"}
OVERLAY = "/v1/overlays/{overlay}"
WEB = {"name": "web", "port": 80, "checks": [{"type": "ttl", "ttl_ms": 60000},
                                             {"type": "connection"}]}
# Bodies that the daemon accepts, where chance seldom makes one. They are mutated like the others.
SAMPLES = {
    f"POST {OVERLAY}/events": {"topic": "build.done", "payload": "a", "trace": True},
    f"PUT {OVERLAY}/services/{{service}}": WEB, f"POST {OVERLAY}/services": WEB,
    f"PUT {OVERLAY}/state/{{key}}": {"value": "a"},
    f"POST {OVERLAY}/state": {"entries": [{"key": "set", "elements": ["a"]},
                                          {"key": "load", "count": 1}]},
    f"PUT {OVERLAY}/aggregates/{{name}}": {"function": "sum", "key": "load", "group_by": "dc"},
    f"POST {OVERLAY}/queries": {"name": "web", "timeout_ms": 1000},
    f"PUT {OVERLAY}/sessions/{{session}}/registrations/{{part}}": {"name": "db", "port": 81},
    "PUT agent/service/register": {"Name": "db", "Port": 81, "Check": {"TTL": "1h"}}}


def record(*required, **properties):
    return {"type": "object", "properties": properties, "required": required}


def one_of(*values):
    return {"enum": values}


def list_of(items):
    return {"type": "array", "items": items}


TEXT, NUMBER, TRUTH = {"type": "string"}, {"type": "integer"}, {"type": "boolean"}
SPAN = one_of("1s", "100ms", "1h", "1.5m", 10 ** 9)
RESULT = one_of("passing", "warning", "critical")
CHECK_IDS = ["service:db", "service:db", "service:web", "disk"]
CHECK = {"oneOf": [
    record(*needed, Name=one_of("disk"), CheckID=one_of(*CHECK_IDS), ServiceID=one_of(*SERVICES),
           Status=RESULT, Notes=TEXT, Timeout=SPAN, DeregisterCriticalServiceAfter=SPAN,
           SuccessBeforePassing=NUMBER, FailuresBeforeWarning=NUMBER, OutputMaxSize=NUMBER,
           FailuresBeforeCritical=NUMBER, Method=one_of("POST"), Body=TEXT, TLSSkipVerify=TRUTH,
           Header=record(Accept=list_of(TEXT)), TLSServerName=TEXT, GRPCUseTLS=TRUTH,
           **{name: SPAN if name in ("TTL", "Interval") else one_of(*targets) for name in needed
              if name != "Name"})
    for needed, targets in ((("Name", "TTL"), ()), (("TTL",), ()),
                            (("HTTP", "Interval"), WORDS["target"]),
                            (("Name", "TCP", "Interval"), ADDRESSES),
                            (("GRPC", "Interval"), ADDRESSES))]}
SERVICE = record(
    "Name", "Port", Name=one_of(*SERVICES), ID=one_of(*SERVICES), Port=NUMBER, Tags=list_of(TEXT),
    Address=one_of(*WORDS["address"]), Meta=record(dc=TEXT), Check=CHECK, Checks=list_of(CHECK),
    Weights=record(Passing=NUMBER, Warning=NUMBER), EnableTagOverride=TRUTH,
    TaggedAddresses=record(lan=record(Address=one_of(*WORDS["address"]), Port=NUMBER)),
    Locality=record(Region=TEXT, Zone=TEXT))
# Each route with the schema of its body.
CONSUL_ROUTES = {
    **{f"GET {path}": None for path in """agent/self agent/members agent/services agent/checks
       agent/version
       agent/service/{service} agent/health/service/id/{service} agent/health/service/name/{service}
       catalog/datacenters catalog/nodes catalog/node/{member} catalog/node-services/{member}
       catalog/services catalog/service/{service} health/service/{service} health/checks/{service}
       health/node/{member} health/state/{state} status/leader status/peers kv/{key} event/list
       coordinate/nodes coordinate/node/{member} coordinate/datacenters""".split()},
    **{f"PUT agent/{path}": None for path in """maintenance service/deregister/{service}
       service/maintenance/{service} check/deregister/{check_id} check/pass/{check_id}
       check/warn/{check_id} check/fail/{check_id}""".split()},
    "PUT agent/service/register": SERVICE, "PUT agent/check/register": CHECK,
    "PUT agent/check/update/{check_id}": record("Status", Status=RESULT, Output=TEXT),
    "PUT kv/{key}": TEXT, "DELETE kv/{key}": None, "PUT event/fire/{name}": TEXT,
    "PUT session/create": record()}
CONSUL_WORDS = {"check_id": CHECK_IDS, "state": ["any", "passing", "critical"]}
CONSUL_QUERY = {
    **dict.fromkeys("cached consistent stale keys passing raw recurse cas pretty".split(), [""]),
    "dc": ["demo", "ams"], "filter": FILTERS, "flags": ["7"], "format": ["text"], "hash": ["0"],
    "index": ["1", "-1"], "wait": ["10ms"], "name": SERVICES, "near": ["_agent", "two"],
    "note": ["slow"], "reason": ["work"], "service": SERVICES, "tag": ["a"], "node": ["o.*"],
    "node-meta": ["dc:fra"], "separator": ["o"], "ns": ["default"], "token": ["none"],
    "replace-existing-checks": ["true"]}


def raw(text):
    """A lone surrogate becomes bytes that are not UTF-8."""
    return text.encode("utf-8", "surrogatepass")


def quote(text):
    return urllib.parse.quote(raw(text), safe="")


@dataclasses.dataclass
class Request:
    listener: str  # api, socket or consul
    route: str  # The one that it was made for: "GET /v1/info".
    method: str
    segments: list
    query: list = dataclasses.field(default_factory=list)
    headers: list = dataclasses.field(default_factory=list)
    body: bytes = b""
    frames: list = dataclasses.field(default_factory=list)  # To send on a WebSocket.
    is_odd: bool = False  # Its method, path or headers may get it to another route, or to none.
    is_damaged: bool = False  # It may be incomplete, or no HTTP at all.
    may_wait: bool = False  # The daemon may rightly take minutes.
    is_held: bool = False  # Its stream stays open for the requests that follow.
    data: bytes = b""

    def encode(self, is_chunked=False):
        target = "/".join(map(quote, self.segments))
        if self.query:
            target += "?" + "&".join(f"{quote(key)}={quote(value)}" for key, value in self.query)
        headers, body = [("Host", "localhost"), *self.headers], self.body
        if is_chunked:
            headers.append(("Transfer-Encoding", "chunked"))
            parts = [part for part in (body[:7], body[7:]) if part] + [b""]
            body = b"".join(b"%x;a=b\r\n%s\r\n" % (len(part), part) for part in parts)
        elif body:
            headers.append(("Content-Length", str(len(body))))
        lines = [f"{self.method} {target} HTTP/1.1", *(f"{k}: {v}" for k, v in headers), "", ""]
        self.data = raw("\r\n".join(lines)) + body
        return self


def frame(payload, first=0x81):
    """From a client, with the mask 0. `first` has the flags and the opcode."""
    size = len(payload)
    length = (bytes([0x80 | size]) if size < 126 else
              b"\xfe" + size.to_bytes(2, "big") if size < 65536 else
              b"\xff" + size.to_bytes(8, "big"))
    return bytes([first]) + length + bytes(4) + payload


def operations_of(document):
    return {f"{method.upper()} {path}": operation for path, methods in document["paths"].items()
            for method, operation in methods.items()}


class Maker:
    """Makes one request. `known` has values from the daemon's answers, such as ids, by name."""

    def __init__(self, document, known, dice):
        self.schemas = document["components"]["schemas"]
        self.known, self.dice = known, dice
        self.words = WORDS

    def chance(self, share):
        return self.dice.random() < share

    # -- Values that fit their schema --

    def word(self, name):
        # One draw for any number of words, so that known values change no later choice.
        words = self.known.get(name) or self.words.get(name, ["a", "b"])
        return words[int(self.dice.random() * len(words))]

    def value(self, schema, name=""):
        dice = self.dice
        if "$ref" in schema:
            return self.value(self.schemas[schema["$ref"].rpartition("/")[2]], name)
        if "oneOf" in schema:
            return self.value(dice.choice(schema["oneOf"]), name)
        if "enum" in schema:
            return dice.choice(schema["enum"])
        if "examples" in schema and name not in self.words and name not in self.known:
            return copy.deepcopy(schema["examples"][0])
        kind = schema.get("type", "string")
        kind = dice.choice(kind) if isinstance(kind, list) else kind
        if kind == "object":
            return self.object(schema)
        if kind == "array":
            count = max(schema.get("minItems", 0), dice.choice([0, 1, 1, 2]))
            return [self.value(schema["items"], name) for _ in range(count)]
        if kind in ("integer", "number"):
            least = schema.get("minimum", 1)
            most = schema.get("maximum", 65535)
            return min(most, dice.choice([least, least + 1, least + 1, least + 99, most]))
        if kind == "string" and "contentEncoding" in schema:
            return base64.b64encode(dice.randbytes(dice.randrange(9))).decode()
        return {"string": self.word(name), "boolean": self.chance(0.5), "null": None}[kind]

    def object(self, schema):
        properties = schema.get("properties")
        if properties is None:
            return {self.dice.choice(["dc", "load"]): self.word("value")}
        # Many fields exclude each other, so few are given.
        share = min(0.5, self.dice.choice([1, 1, 3]) / (len(properties) or 1))
        usual = ("operator", "port", "bind")
        return {name: self.value(inner, name) for name, inner in properties.items()
                if name in schema.get("required", ())
                or self.chance(0.8 if name in usual else share)}

    # -- Mutations --

    def odd_text(self, text):
        dice = self.dice
        odd, place = dice.choice(ODD_TEXTS), dice.randint(0, len(text))
        # Letters of several bytes find texts that are cut in the middle of one.
        long = "a" * dice.randrange(2) + dice.choice("aaé😀") * dice.choice(LENGTHS)
        return dice.choice([odd, odd, text[:place] + odd + text[place:], text[:place], long,
                            long[:len(long) // 2], str(dice.choice(ODD_NUMBERS)),
                            self.word(dice.choice(list(WORDS)))])

    def odd_value(self, value):
        dice = self.dice
        if self.chance(0.1) or value is None or isinstance(value, bool):
            return dice.choice([None, True, 1, "1", [], {}, [value], {"a": value}, [None]])
        if isinstance(value, str):
            return self.odd_text(value)
        if isinstance(value, (int, float)):
            return dice.choice([value + 1, value - 1, *dice.sample(ODD_NUMBERS, 4)])
        places = list(value if isinstance(value, dict) else range(len(value)))
        if not places:
            return {self.odd_text("a"): "a"} if isinstance(value, dict) else [self.odd_text("a")]
        place, how = dice.choice(places), dice.random()
        count = dice.choice([4, 8, 16, 32, 64, 256, 1024]) + dice.randrange(2)
        if how < 0.8:
            value[place] = self.odd_value(value[place])
        elif how < 0.85:
            del value[place]
        elif isinstance(value, list):
            item = value[place]
            return [f"{item}{index}" if isinstance(item, str) else item for index in range(count)]
        elif how < 0.95:
            value[self.odd_text(place)] = value.pop(place)
        else:
            return {f"{place}{index}": value[place] for index in range(count)}
        return value

    def odd_bytes(self, data):
        dice = self.dice
        start = int(dice.random() * len(data))
        end = start + dice.choice([0, 1, 1, 8])
        insert = dice.choice([b"", dice.randbytes(1), b"\r\n", b"\n", b" ", b"\0", b"%", b"\xff",
                              b"9" * 20, data[start:end] * 2])
        return data[:start] if self.chance(0.1) else data[:start] + insert + data[end:]

    def odd_body(self, body):
        return self.dice.choice([
            lambda: self.odd_bytes(body), lambda: self.odd_bytes(body), lambda: b"",
            lambda: b"\xef\xbb\xbf" + body, lambda: body.decode("latin-1").encode("utf-16"),
            lambda: gzip.compress(body, mtime=0), lambda: body + body,
            lambda: body[:-1] + b"," + body[1:], lambda: b"[" * self.dice.choice(LENGTHS),
            lambda: body.ljust(self.dice.choice([65536, 1 << 20, 3 << 19]) + self.chance(0.5)),
        ])()

    def json(self, schema, share_odd, route=""):
        is_sample = route in SAMPLES and self.chance(0.5)
        value = copy.deepcopy(SAMPLES[route]) if is_sample else self.value(schema)
        while self.chance(share_odd):
            value = self.odd_value(value)
            share_odd /= 2
        return raw(json.dumps(value, ensure_ascii=self.chance(0.5)))

    def mutate(self, request):
        dice = self.dice
        how = dice.choice(["query", "query", "query", "header", "header", "body", "body", "path",
                           "method", "bytes"])
        if how == "query":
            pairs = request.query
            key, value = pairs.pop(dice.randrange(len(pairs))) if pairs else ("limit", "1")
            pairs += dice.choice([[(key, self.odd_text(value))]] * 4 + [
                [(key, str(dice.choice(ODD_NUMBERS)))], [(self.odd_text(key), value)],
                [(key, value)] * dice.choice([2, 9, 33, 65])])
        elif how == "body":
            request.body = self.odd_body(request.body)
        elif how == "header":
            name, value = dice.choice(HEADERS)
            if self.chance(0.7):
                request.headers = [pair for pair in request.headers if pair[0] != name]
            request.headers.append((name, dice.choice([value, self.odd_text(value)])))
            request.is_odd = request.is_damaged = True
        elif how == "path":
            request.segments = dice.choice([
                request.segments[:-1] or ["", ""], [*request.segments, self.odd_text("a")],
                ["", "ui", self.odd_text("index.html")]])
            request.is_odd = request.may_wait = True
        elif how == "method":
            request.method = dice.choice("GET HEAD PUT POST DELETE OPTIONS TRACE get".split())
            request.is_odd = request.may_wait = True
        request.encode(is_chunked=self.chance(0.1) and request.method != "GET")
        if how == "bytes":
            request.data = self.odd_bytes(request.data)
            request.is_odd = request.is_damaged = True

    def messages(self, schema):
        frames = []
        if schema == "LabRequest" and self.chance(0.8):
            link = self.word("link")
            link = self.odd_text(link) if self.chance(0.2) else link
            frames.append(frame(raw(json.dumps({"type": "start", "link": link}))))
        usual = [record("type", "id", "topic", type=one_of("publish"), id=TEXT, topic=TEXT),
                 record("type", "id", type=one_of("subscribe"), id=TEXT, topics=list_of(TEXT),
                        members=TRUTH, records=TRUTH, state=list_of(one_of("")), cursor=TEXT,
                        services=list_of(TEXT), **{"from": one_of("oldest")})]
        kinds = [self.schemas[schema], *(usual if schema == "SocketRequest" else [])]
        for _ in range(self.dice.randrange(1, 20)):
            message = self.json({"oneOf": kinds}, 0.3)
            if self.chance(0.05):
                message = self.odd_body(message)
            frames.append(frame(message) if self.chance(0.93) else self.dice.choice([
                frame(message[:5], 0x01) + frame(b"", 0x89) + frame(message[5:], 0x80),
                frame(message, self.dice.randrange(256)), self.odd_bytes(frame(message))]))
        return frames

    # -- Whole requests --

    def begin(self, listener, route, root=""):
        method, path = route.split()
        segments = []
        for part in (root + path).split("/"):
            is_open = part.startswith("{")
            word = self.word(part.strip("{}")) if is_open else part
            segments.append(self.odd_text(word) if is_open and self.chance(0.05) else word)
        request = Request(listener, route, method, segments)
        request.is_odd = any(not part or part in (".", "..") for part in segments[1:])
        return request

    def finish(self, request):
        request.encode()
        if self.chance(0.3):
            self.mutate(request)
        return request

    def of_api(self, route, operation):
        name = operation["operationId"]
        if name in DISTURBING:
            self.words = {**WORDS, "overlay": ["spare"] * 20 + ["demo"]}
        if "/sessions/" in route:
            self.words = {**WORDS, "part": ["p"]}
        if "/statements/" in route:
            self.words = {**WORDS, "sql": SQL + SQL[3:4] * len(SQL)}
        if "/tokens" in route:
            self.known = {**self.known, "id": self.known.get("token_id")}
        request = self.begin("socket" if self.chance(0.1) else "api", route)
        if request.listener == "api":
            token = self.word("administrator" if self.chance(0.93) else "bearer")
            request.headers.append(("Authorization", f"Bearer {token}"))
        parameters = [one for one in operation.get("parameters", []) if one["in"] == "query"]
        for parameter in parameters:
            if self.chance(0.15 if "requestBody" in operation else min(0.6, 2 / len(parameters))):
                schema = TEXT if parameter["name"] == "holder" else parameter["schema"]
                value = self.value(schema, parameter["name"])
                request.query += [(parameter["name"], str(one))
                                  for one in (value if isinstance(value, list) else [value])]
        if name == "publishBatch":
            request.body = b"\1\0\0\0\2tab" * self.dice.choice([1, 5, 1024, 1025])
        elif content := operation.get("requestBody", {}).get("content"):
            kind = self.dice.choice([*content, "application/json"])
            request.headers.append(("Content-Type", kind))
            request.body = self.json(content[kind]["schema"], 0.4, route)
        if kinds := list(operation["responses"].get("200", {}).get("content", [])):
            request.headers.append(("Accept", self.dice.choice(kinds)))
        if name in SOCKETS:
            request.headers += UPGRADE
            request.frames = self.messages(SOCKETS[name])
        request.may_wait = name in ("askQuery", "confirmService", "getEstimate") or any(
            one["name"] in ("wait_ms", "patience_ms", "age_ms") for one in parameters)
        return self.finish(request)

    def plain(self, route, body=None, query=(), **names):
        """A request to the API without a mutation."""
        method, path = route.format(overlay="demo", **names).split()
        headers = [("Authorization", "Bearer " + self.word("administrator")),
                   ("Content-Type", "application/json")]
        body = body or SAMPLES.get(route)
        return Request("api", route, method, path.split("/"), list(query), headers,
                       json.dumps(body).encode() if body else b"", is_held=True).encode()

    def preparations(self):
        """They make the objects and open the streams that other routes need."""
        yield self.plain(f"PUT {OVERLAY}/services/{{service}}", service="web")
        yield self.plain(f"GET {OVERLAY}/services/{{service}}/hold", service="web")
        yield self.plain(f"PUT {OVERLAY}/aggregates/{{name}}", name="web")
        yield self.plain(f"PUT {OVERLAY}/state/{{key}}", key="color")
        yield self.plain(f"POST {OVERLAY}/events")
        yield self.plain(f"POST {OVERLAY}/sessions")
        yield self.plain(f"GET {OVERLAY}/queries/serve", query=[("name", "web")])
        yield self.plain(f"POST {OVERLAY}/queries")

    def of_consul(self, route):
        self.words = {**WORDS, **CONSUL_WORDS}
        request = self.begin("consul", route, "/v1/")
        if self.chance(0.5):
            request.headers.append(("X-Consul-Token", self.word("administrator")))
        for key in self.dice.sample(list(CONSUL_QUERY), self.dice.choice([0, 0, 1, 2, 3])):
            request.query.append((key, self.dice.choice(CONSUL_QUERY[key])))
        if "maintenance" in route:
            request.query.append(("enable", self.dice.choice(["true", "false", "false"])))
        if route.startswith("GET") and self.chance(0.15):
            text = self.dice.choice(FILTERS)
            request.query.append(("filter", self.dice.choice([text, self.odd_text(text)])))
        if route.startswith("GET") and self.chance(0.1):
            request.query += [("index", self.word("consul_index")), ("wait", "100ms")]
        if CONSUL_ROUTES[route]:
            request.body = self.json(CONSUL_ROUTES[route], 0.4, route)
        request.may_wait = any(key in ("index", "hash") for key, _ in request.query)
        return self.finish(request)
