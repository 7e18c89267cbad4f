"""Judges answers by the daemon's OpenAPI document, and those for clients of Consul by their guide.

Every function raises `Wrong` for an answer that breaks a rule.
"""

import base64
import json
import re

from request_maker import NUMBER, TEXT, list_of, operations_of

# Refusals of the message itself, which any route can give.
OF_HTTP = {400, 408, 412, 413, 414, 415, 417, 426, 431}
# For what HTTP allows and this server does not implement: a transfer coding, another version.
NOT_IMPLEMENTED = {501, 505}
TYPES = {"string": (str,), "integer": (int,), "number": (int, float), "boolean": (bool,),
         "array": (list,), "object": (dict,), "null": (type(None),)}
SIZES = {str: "Length", list: "Items", dict: "Properties"}
KEYWORDS = {"$ref", "oneOf", "type", "enum", "const", "minimum", "maximum", "pattern", "items",
            "required", "properties", "additionalProperties", "contentEncoding", "description",
            "examples", "default", "deprecated",
            *(end + size for end in ("min", "max") for size in SIZES.values())}
METRIC = re.compile(r'#.*|\w+(\{(\w+="([^"\\]|\\["\\n])*",?)*\})? \S+')


class Wrong(Exception):
    """An answer that breaks a rule."""


def require(holds, fault):
    if not holds:
        raise Wrong(fault)


def having(**properties):
    return {"type": "object", "properties": properties, "required": list(properties)}


def map_of(values):
    return {"type": "object", "additionalProperties": values}


def or_null(schema):
    return {**schema, "type": [schema["type"], "null"]}


# The fields that Consul's clients rely on.
NODE = having(ID=TEXT, Node=TEXT, Address=TEXT, Datacenter=TEXT, Meta=or_null(map_of(TEXT)))
PORT = {"type": "integer", "minimum": 0, "maximum": 65535}
SERVICE = having(ID=TEXT, Service=TEXT, Port=PORT, Tags=list_of(TEXT),
                 Weights=having(Passing=NUMBER, Warning=NUMBER))
CHECK = having(Node=TEXT, CheckID=TEXT, Name=TEXT, Output=TEXT, ServiceID=TEXT,
               Status={"enum": ["passing", "warning", "critical"]})
HEALTH = having(AggregatedStatus=TEXT, Service=SERVICE, Checks=or_null(list_of(CHECK)))
EVENT = having(ID=TEXT, Name=TEXT, Payload=or_null({**TEXT, "contentEncoding": "base64"}))
PLACES = list_of(having(Node=TEXT, Coord=having(Vec=list_of({"type": "number"}))))
ENTRY = having(Key=TEXT, Flags=NUMBER, ModifyIndex=NUMBER, Value=EVENT["properties"]["Payload"])
CONSUL_ANSWERS = {
    "GET agent/self": having(Config=having(Datacenter=TEXT, NodeName=TEXT)),
    "GET agent/version": having(HumanVersion=TEXT),
    "GET agent/members": list_of(having(Name=TEXT, Addr=TEXT, Port=PORT, Status=NUMBER)),
    "GET agent/services": map_of(SERVICE), "GET agent/checks": map_of(CHECK),
    "GET agent/service/{service}": SERVICE, "GET agent/health/service/id/{service}": HEALTH,
    "GET agent/health/service/name/{service}": list_of(HEALTH),
    "GET catalog/datacenters": list_of(TEXT), "GET catalog/nodes": list_of(NODE),
    "GET catalog/node/{member}": or_null(having(Node=NODE, Services=map_of(SERVICE))),
    "GET catalog/node-services/{member}": or_null(
        having(Node=or_null(NODE), Services=or_null(list_of(SERVICE)))),
    "GET catalog/services": map_of(list_of(TEXT)),
    "GET catalog/service/{service}": list_of(having(Node=TEXT, ServiceID=TEXT, ServicePort=PORT)),
    "GET health/service/{service}": list_of(
        having(Node=NODE, Service=SERVICE, Checks=list_of(CHECK))),
    "GET health/checks/{service}": list_of(CHECK), "GET health/node/{member}": list_of(CHECK),
    "GET health/state/{state}": list_of(CHECK), "GET status/leader": TEXT,
    "GET status/peers": list_of(TEXT), "GET kv/{key}": list_of({"oneOf": [TEXT, ENTRY]}),
    "PUT kv/{key}": {"const": True}, "DELETE kv/{key}": {"const": True},
    "GET event/list": list_of(EVENT), "PUT event/fire/{name}": EVENT,
    "GET coordinate/nodes": PLACES, "GET coordinate/node/{member}": PLACES,
    "GET coordinate/datacenters": list_of(having(Datacenter=TEXT, Coordinates=PLACES))}


def text_of(data):
    try:
        return data.decode()
    except UnicodeDecodeError as error:
        raise Wrong("the answer is not UTF-8") from error


def parse(data):
    """Python's reader alone accepts NaN, Infinity and a key that is given twice."""
    def unique(pairs):
        require(len(dict(pairs)) == len(pairs), "the answer has a key twice")
        return dict(pairs)

    def finite(text):
        require(abs(float(text)) < float("inf"), f"the answer has the number {text}")
        return float(text)

    try:
        return json.loads(text_of(data), object_pairs_hook=unique, parse_constant=finite,
                          parse_float=finite)
    except ValueError as error:
        raise Wrong("the answer is not JSON") from error


def media_type(text):
    return text.partition(";")[0].strip()


class Judge:
    def __init__(self, document):
        self.schemas = document["components"]["schemas"]
        self.operations = operations_of(document)

    def fit(self, value, schema, place="$"):
        """The part of JSON Schema that the document uses."""
        require(schema.keys() <= KEYWORDS, f"this judge lacks {schema.keys() - KEYWORDS}")
        if "$ref" in schema:
            name = schema["$ref"].rpartition("/")[2]
            self.fit(value, self.schemas[name], name)
        if "oneOf" in schema:
            self.fit_one(value, schema["oneOf"], place)
        kinds = schema.get("type", list(TYPES))
        kinds = kinds if isinstance(kinds, list) else [kinds]
        require(any(type(value) in TYPES[kind] for kind in kinds), f"{place} is not {kinds}")
        require(value in schema.get("enum", [schema.get("const", value)]),
                f"{place} has a value that its schema does not allow")
        if type(value) in TYPES["number"]:
            require(schema.get("minimum", value) <= value <= schema.get("maximum", value),
                    f"{place} is out of range")
        if size := SIZES.get(type(value)):
            require(schema.get("min" + size, 0) <= len(value) <= schema.get("max" + size, 1 << 62),
                    f"{place} is too short or too long")
        if isinstance(value, str):
            require(re.search(schema.get("pattern", ""), value), f"{place} breaks its pattern")
            if "contentEncoding" in schema:
                require(base64.b64encode(base64.b64decode(value + "==")).decode() == value,
                        f"{place} is not base64")
        if isinstance(value, list):
            for item in value:
                self.fit(item, schema.get("items", {}), place + "[]")
        if isinstance(value, dict):
            for key in schema.get("required", []):
                require(key in value, f"{place} lacks {key}")
            for key, item in value.items():
                inner = schema.get("properties", {}).get(key, schema.get("additionalProperties"))
                require(inner is not False, f"{place}.{key} is not in the schema")
                if isinstance(inner, dict):
                    self.fit(item, inner, f"{place}.{key}")

    def fit_one(self, value, options, place):
        faults = []
        for option in options:
            try:
                self.fit(value, option, place)
            except Wrong as fault:
                faults.append(str(fault))
        require(len(faults) == len(options) - 1, f"{place} fits not exactly one: {faults}")

    def answer(self, request, status, headers, body):
        """Returns the answer's JSON, if it has any. `body` is None if it was not read."""
        kind = media_type(headers.get("content-type", ""))
        value = parse(body) if body is not None and kind.endswith("json") else None
        if kind == "application/problem+json" and body is not None:
            self.fit(value, {"$ref": "Problem"})
            require(value["status"] == status, "the problem names another status")
        if request.is_damaged and status in NOT_IMPLEMENTED:
            return value
        require(status != 503 or "retry-after" in headers, "503 without Retry-After")
        if request.listener == "consul":
            self.of_consul(request, status, headers, body, value)
            return value
        require(status < 500 or status == 503, f"status {status}")
        # Beast refuses a damaged handshake of a WebSocket itself, or one by HEAD, in plain text.
        is_bad_handshake = request.frames and (request.is_damaged or request.method == "HEAD")
        require(status < 400 or kind == "application/problem+json" or is_bad_handshake,
                "an error is no problem")
        if request.is_odd or status in OF_HTTP:
            return value
        responses = self.operations[request.route]["responses"]
        require(str(status) in responses, f"status {status} is not in the document")
        content = {media_type(name): entry["schema"]
                   for name, entry in responses[str(status)].get("content", {}).items()}
        require(kind in content if content else not body, f"type '{kind}' is not in the document")
        if kind.endswith("json"):
            self.fit(value, content[kind])
        elif request.route == "GET /metrics":
            for line in text_of(body).split("\n")[:-1]:
                require(METRIC.fullmatch(line), f"no metric: {line[:200]}")
        return value

    def of_consul(self, request, status, headers, body, value):
        documented = {500: b"No path to datacenter", 501: b"Grapevine does not support"}
        if status in documented:
            require(body is None or body.startswith(documented[status]), f"status {status}")
        else:
            require(status in {200, 403, 404, 405, 409, 429, 503, *OF_HTTP}
                    or request.is_odd and status < 500, f"status {status}")
        require(headers.get("x-consul-index", "1").lstrip("0").isdigit(), "the index is wrong")
        if status != 200 or request.is_odd:
            return
        is_text = any(key in ("raw", "format") for key, _ in request.query)
        if request.route not in CONSUL_ANSWERS:
            require(not body, "the answer has a body")
        elif value is not None or not is_text:
            self.fit(parse(body), CONSUL_ANSWERS[request.route])

    def event(self, request, data):
        """One item of a stream of server-sent events."""
        value = parse(data)
        if not request.is_odd:
            content = self.operations[request.route]["responses"]["200"]["content"]
            self.fit(value, content["text/event-stream"]["schema"])
        return value

    def message(self, request, data):
        """One message on a WebSocket."""
        value = parse(data)
        names = ["LabReply"] if "/lab/" in request.route else ["SocketReply", "StreamItem"]
        self.fit_one(value, [{"$ref": name} for name in names], "$")
        if "problem" in value:
            self.fit(value["problem"], {"$ref": "Problem"})
            require(value["problem"]["status"] != 500, "status 500 in a message")
        return value
