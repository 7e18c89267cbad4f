"""What a later program no longer offers of what a released one did.

Pure functions: each takes the same part of both programs (surface.py) and gives the differences.
Additions are none.
"""

import re
from collections.abc import Iterable, Iterator
from typing import Any, NamedTuple

Json = dict[str, Any]


class Difference(NamedTuple):
    name: str | None  # What an upgrade step must name. None: no step excuses it.
    text: str


class Place(NamedTuple):
    """A route, field, flag or key: its own name, and the way to it."""

    name: str
    path: str

    def inner(self, name: str, label: str = "") -> "Place":
        return Place(name, f"{self.path}: {label or name}")

    def differs(self, how: str) -> Difference:
        return Difference(self.name, f"{self.path}: {how}")

    def lacks(self, kind: str, name: str) -> Difference:
        return Difference(name, f"{self.path}: the {kind} {name} is gone")


def unannounced(differences: Iterable[Difference], changelog: str,
                release: str) -> list[Difference]:
    """Those that no upgrade step of a version after `release` names in backticks."""
    later, heading, _ = changelog.partition(f"\n## {release}\n")
    if not heading:
        raise ValueError(f"the changelog has no heading '## {release}': add it")
    steps = re.findall(r"(?ms)^### Upgrade steps\n(.*?)(?=^###? |\Z)", later)
    quoted = "\n".join(re.findall(r"`([^`]+)`", "".join(steps)))
    return [each for each in differences if each.name is None or
            not re.search(rf"(?<![\w-]){re.escape(each.name)}(?![\w-])", quoted)]


# Which scopes include which; a route may ask for less than before, and not for more.
SCOPES = {"none": 0, "read or publish": 1, "read": 2, "publish": 2, "admin": 3}

# Bounds of a schema, and whether a larger number allows more.
LOWER_BOUNDS = ("minimum", "minLength", "minItems", "minProperties")
UPPER_BOUNDS = ("maximum", "maxLength", "maxItems", "maxProperties")


def api_differences(old: Json, new: Json) -> Iterator[Difference]:
    """Of two OpenAPI documents: what a client written for the old one could not do any more."""
    return _Api(old, new).differences()


class _Api:
    def __init__(self, old: Json, new: Json) -> None:
        self.old, self.new = old, new
        self.old_schemas: Json = old["components"]["schemas"]
        self.new_schemas: Json = new["components"]["schemas"]
        # Pairs that were compared, so that recursion ends and each difference is reported once.
        self.compared: set[tuple[str, str, bool]] = set()

    def differences(self) -> Iterator[Difference]:
        for path, operations in self.old["paths"].items():
            for method, operation in operations.items():
                place = Place(path.rstrip("/").rpartition("/")[2].strip("{}"),
                              f"{method.upper()} {path}")
                other = self.new["paths"].get(path, {}).get(method)
                if other is None:
                    yield place.differs("the route is gone")
                else:
                    yield from self.operation(place, operation, other)
        yield from self.unreferenced()

    def operation(self, place: Place, old: Json, new: Json) -> Iterator[Difference]:
        if old["operationId"] != new["operationId"]:
            yield place.differs(f"operationId was {old['operationId']}, now {new['operationId']}: "
                                "generated clients name functions after it")
        before, now = old["x-scope"], new["x-scope"]
        if before != now and SCOPES.get(now, 4) >= SCOPES[before]:
            yield place.differs(f"needs the scope {now}, was {before}")
        yield from self.parameters(place, old.get("parameters", []), new.get("parameters", []))
        yield from self.request_body(place, old.get("requestBody"), new.get("requestBody"))
        for status, response in old["responses"].items():
            if status not in new["responses"]:
                yield place.differs(f"the status {status} is gone")
                continue
            contents = new["responses"][status].get("content", {})
            for media_type, content in response.get("content", {}).items():
                if media_type not in contents:
                    yield place.differs(f"{status} has no {media_type} any more")
                    continue
                yield from self.schema(place.inner(place.name, status), content.get("schema", {}),
                                       contents[media_type].get("schema", {}), is_request=False)

    def parameters(self, place: Place, old: list[Json], new: list[Json]) -> Iterator[Difference]:
        others = {(parameter["in"], parameter["name"]): parameter for parameter in new}
        for parameter in old:
            kind, name = f"{parameter['in']} parameter", parameter["name"]
            other = others.pop((parameter["in"], name), None)
            if other is None:
                yield place.lacks(kind, name)
                continue
            inner = place.inner(name, f"{kind} {name}")
            if other.get("required") and not parameter.get("required"):
                yield inner.differs("is required now")
            yield from self.schema(inner, parameter["schema"], other["schema"], is_request=True)
        for (where, name), other in others.items():
            if other.get("required"):
                yield place.inner(name, f"{where} parameter {name}").differs("is new and required")

    def request_body(self, place: Place, old: Json | None,
                     new: Json | None) -> Iterator[Difference]:
        if old is None:
            if new is not None and new.get("required"):
                yield place.differs("needs a body now")
            return
        if new is None:
            yield place.differs("takes no body any more")
            return
        if new.get("required") and not old.get("required"):
            yield place.differs("the body is required now")
        for media_type, content in old["content"].items():
            if media_type not in new["content"]:
                yield place.differs(f"takes no {media_type} any more")
                continue
            yield from self.schema(place.inner(place.name, "body"), content["schema"],
                                   new["content"][media_type]["schema"], is_request=True)

    def unreferenced(self) -> Iterator[Difference]:
        """Messages of WebSockets and items of streams, which no route refers to."""
        met = {name for name, _, _ in self.compared}
        for name in self.old_schemas:
            if name in met:
                continue
            if name not in self.new_schemas:
                yield Place(name, name).differs("the schema is gone")
                continue
            reference = {"$ref": f"#/components/schemas/{name}"}
            yield from self.schema(Place(name, name), reference, reference,
                                   is_request=name.endswith("Request"))

    def schema(self, place: Place, old: Json, new: Json, is_request: bool) -> Iterator[Difference]:
        old_name, old = self.resolve(old, self.old_schemas)
        new_name, new = self.resolve(new, self.new_schemas)
        if old_name:
            if (old_name, new_name, is_request) in self.compared:
                return
            self.compared.add((old_name, new_name, is_request))
            place = Place(place.name, f"{old_name} in {'requests' if is_request else 'answers'}")
        if "oneOf" in old or "oneOf" in new:
            yield from self.variants(place, old, new, is_request)
            return
        yield from self.values(place, old, new, is_request)
        yield from self.fields(place, old, new, is_request)
        if "items" in old and "items" in new:
            yield from self.schema(Place(place.name, f"{place.path}[]"), old["items"], new["items"],
                                   is_request)

    @staticmethod
    def resolve(schema: Json, schemas: Json) -> tuple[str, Json]:
        name = ""
        while "$ref" in schema:
            name = schema["$ref"].rpartition("/")[2]
            schema = schemas[name]
        return name, schema

    def variants(self, place: Place, old: Json, new: Json,
                 is_request: bool) -> Iterator[Difference]:
        """Each of the old ones is held against the new one that is nearest to it."""
        others = new.get("oneOf", [new])
        for variant in old.get("oneOf", [old]):
            found: list[tuple[list[Difference], set[tuple[str, str, bool]]]] = []
            before = set(self.compared)
            for other in others:
                self.compared = set(before)
                texts = list(self.schema(place, variant, other, is_request))
                found.append((texts, self.compared))
            nearest, self.compared = min(found, key=lambda pair: len(pair[0]))
            yield from nearest

    @staticmethod
    def values(place: Place, old: Json, new: Json, is_request: bool) -> Iterator[Difference]:
        """What a value may be: its type, the words of an enumeration, its bounds."""
        before, now = _types(old), _types(new)
        if not (_covers(now, before) if is_request else _covers(before, now)):
            yield place.differs(f"the type was {_words(before)}, now {_words(now)}")
        choices, others = _choices(old), _choices(new)
        if choices and others:
            for choice in choices:
                if choice not in others:
                    yield place.lacks("value", str(choice))
        elif others and is_request:
            yield place.differs(f"takes only {_words(others)} now")
        if not is_request:
            return
        for key in LOWER_BOUNDS:
            if new.get(key, 0) > old.get(key, 0):
                yield place.differs(f"{key} is {new[key]}, was {old.get(key, 0)}")
        for key in UPPER_BOUNDS:
            if key in new and (key not in old or new[key] < old[key]):
                yield place.differs(f"{key} is {new[key]}, was {old.get(key, 'none')}")
        if new.get("pattern") and new.get("pattern") != old.get("pattern"):
            yield place.differs(f"must match {new['pattern']} now")

    def fields(self, place: Place, old: Json, new: Json, is_request: bool) -> Iterator[Difference]:
        properties, others = old.get("properties", {}), new.get("properties", {})
        for name, field in properties.items():
            if name not in others:
                yield place.lacks("field", name)
            else:
                yield from self.schema(place.inner(name), field, others[name], is_request)
        required, now_required = old.get("required", []), new.get("required", [])
        if is_request:
            for name in now_required:
                if name not in required:
                    yield place.inner(name).differs("is required now")
        else:
            for name in required:
                if name in others and name not in now_required:
                    yield place.inner(name).differs("may be absent now")
        more, now_more = old.get("additionalProperties"), new.get("additionalProperties")
        if isinstance(more, dict) and isinstance(now_more, dict):
            yield from self.schema(Place(place.name, f"{place.path}{{}}"), more, now_more,
                                   is_request)
        elif is_request and more is not False and now_more is False:
            yield place.differs("takes no other fields any more")


def _types(schema: Json) -> set[str]:
    types = schema.get("type", [])
    return {types} if isinstance(types, str) else set(types)


def _covers(wide: set[str], narrow: set[str]) -> bool:
    """No types are all types."""
    if "number" in wide:
        wide = wide | {"integer"}
    return not wide or (bool(narrow) and narrow <= wide)


def _choices(schema: Json) -> list[Any]:
    return [schema["const"]] if "const" in schema else schema.get("enum", [])


def _words(values: Iterable[Any]) -> str:
    return " or ".join(sorted(map(str, values))) or "anything"


def command_differences(old: Json, new: Json) -> Iterator[Difference]:
    """Of two results of `surface.commands`: what scripts and fingers would miss."""
    for path, command in old.items():
        place = Place(path or "grapevine", f"grapevine {path}".strip())
        if path not in new:
            yield place.differs("the command is gone")
            continue
        flags = new[path]["flags"]
        for name, flag in command["flags"].items():
            if name not in flags:
                yield place.lacks("flag", name)
                continue
            if "short" in flag and flags[name].get("short") != flag["short"]:
                yield place.inner(flag["short"]).differs(f"does not stand for {name} any more")
            yield from _value_differences(place.inner(name), flag, flags[name])
        for name, flag in flags.items():
            if "is_required" in flag and name not in command["flags"]:
                yield place.inner(name).differs("is new and required")
        yield from _positional_differences(place, command["positionals"],
                                           new[path]["positionals"])


def _positional_differences(place: Place, old: list[Json], new: list[Json]) -> Iterator[Difference]:
    """By their place; how help calls them does not matter."""
    for index, positional in enumerate(old):
        if index >= len(new):
            yield place.differs(f"takes no {positional['name']} any more")
        else:
            yield from _value_differences(place.inner(place.name, positional["name"]), positional,
                                          new[index])
    for positional in new[len(old):]:
        if "is_required" in positional:
            yield place.differs(f"needs {positional['name']} now")


def _value_differences(place: Place, old: Json, new: Json) -> Iterator[Difference]:
    if ("value" in old) != ("value" in new):
        yield place.differs(f"takes {'a' if 'value' in new else 'no'} value now")
    if "is_required" in new and "is_required" not in old:
        yield place.differs("is required now")
    yield from _limit_differences(place, old, new)


def _limit_differences(place: Place, old: Json, new: Json) -> Iterator[Difference]:
    """Of `choices` and `range`, where there are any."""
    if "choices" in new:
        for choice in old.get("choices", ["anything"]):
            if choice not in new["choices"]:
                yield place.lacks("value", choice)
    if "range" in new:
        low, high = old.get("range", [float("-inf"), float("inf")])
        if new["range"][0] > low or new["range"][1] < high:
            yield place.differs(
                f"takes {new['range'][0]} to {new['range'][1]} now, was {low} to {high}")


def metric_differences(old: Json, new: Json) -> Iterator[Difference]:
    """Of two results of `surface.metrics`: what queries and alerts would miss."""
    for name, metric in old.items():
        place = Place(name, name)
        if name not in new:
            yield place.differs("the metric is gone")
            continue
        if new[name]["type"] != metric["type"]:
            yield place.differs(f"was a {metric['type']}, now a {new[name]['type']}")
        for label in metric["labels"]:
            if label not in new[name]["labels"]:
                yield place.differs(f"the label {label} is gone")


def key_differences(old: Json, new: Json) -> Iterator[Difference]:
    """Of two results of `surface.configuration`."""
    for name, key in old.items():
        place = Place(key["flag"] if "(" in name else name.rpartition(".")[2], name)
        if name not in new:
            yield place.differs("the key is gone")
            continue
        for field in ("type", "default", "flag", "variable"):
            if new[name][field] != key[field]:
                yield place.differs(f"its {field} was {key[field]}, now {new[name][field]}")
        if key["changes"] == "at reload" and new[name]["changes"] != "at reload":
            yield place.differs(f"changes {new[name]['changes']}, was at reload")
        yield from _limit_differences(place, key, new[name])


def file_differences(name: str, old: Json, new: Json) -> Iterator[Difference]:
    """Of two results of `surface.effective` for one configuration file."""
    if "refused" in new:
        yield Difference(None, f"{name}: this file is refused now: {new['refused'].strip()}")
    else:
        yield from value_differences(old, new, Place(name, name))


def field_differences(place: Place, old: Json, new: Json) -> Iterator[Difference]:
    """Of two results of `surface.fields`. Fields inside one that is gone are not listed."""
    gone: tuple[str, ...] = ()
    for path, types in sorted(old.items()):
        if path.startswith(gone):
            continue
        inner = place.inner(path.rpartition(".")[2].rstrip("[]"), path)
        if path not in new:
            gone += (f"{path}.", f"{path}[")
            yield inner.differs("is gone")
        elif not set(new[path]) <= set(types):
            yield inner.differs(f"the type was {_words(types)}, now {_words(new[path])}")


def consul_differences(old: Json, new: Json) -> Iterator[Difference]:
    """Of two results of `consul_answers.answers` for the same requests."""
    for request, answer in old.items():
        route = request.split()[1].partition("?")[0]
        place, other = Place(route, f"Consul's {request}"), new[request]
        if other["status"] != answer["status"]:
            yield place.differs(f"the status was {answer['status']}, now {other['status']}")
            continue
        for header in answer["headers"]:
            if header not in other["headers"]:
                yield place.lacks("header", header)
        yield from field_differences(place, answer["fields"], other["fields"])


def render_differences(old: Json, new: Json) -> Iterator[Difference]:
    """Of two results of `rendering.results`, each with the `keys` of `rendering.keys`."""
    for key, before in old["keys"].items():
        place = Place(key.partition(".")[2], f"render: {key}")
        if key not in new["keys"]:
            yield place.differs("the key is gone")
        else:
            yield from value_differences(before["default"], new["keys"][key]["default"], place)
    for name, error in new["refused"].items():
        yield Difference(None, f"render/{name}: this file is refused now: {error}")
    yield from field_differences(Place("render", "the model of templates"), old["model"],
                                 new["model"])
    for file, text in old["files"].items():
        # Each file is named after its format.
        yield from value_differences(text, new["files"].get(file),
                                     Place(file.removesuffix(".txt"), f"render/{file}"))


def value_differences(old: Any, new: Any, place: Place) -> Iterator[Difference]:
    """Of two values, such as answers: fields may be added, and items to lists."""
    if isinstance(old, dict) and isinstance(new, dict):
        for name, value in old.items():
            if name not in new:
                yield place.inner(name).differs(f"is gone, was {_short(value)}")
            else:
                yield from value_differences(value, new[name], place.inner(name))
    elif isinstance(old, list) and isinstance(new, list):
        for item in old:
            if any(not list(value_differences(item, other, place)) for other in new):
                continue
            same = [other for other in new if _identity(item) == _identity(other) != ""]
            if len(same) == 1:
                yield from value_differences(item, same[0],
                                             place.inner(place.name, _identity(item)))
            else:
                yield place.differs(f"{_short(item)} is gone")
    elif old != new:
        yield place.differs(f"was {_short(old)}, now {_short(new)}")


def _identity(item: Any) -> str:
    """What tells an item of a list from the others; empty: nothing does."""
    if isinstance(item, dict):
        if isinstance(item.get("service"), dict):
            return f"service {item['service'].get('id')!r}"
        for field in ("key", "name", "part", "id"):
            if field in item:
                return f"{field} {item[field]!r}"
    return ""


def _short(value: Any) -> str:
    text = repr(value)
    return text if len(text) <= 200 else f"{text[:200]}..."
