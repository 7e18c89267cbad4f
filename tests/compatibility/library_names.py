"""The public names of the client libraries, read from their sources without a compiler.

Each function returns one text for each use that an application can make: a type, a field, a way
to call. A function with optional parameters has one text for each number of arguments. So a new
optional parameter only adds a text, and a new required parameter removes one.

The readers of TypeScript, Go and Java rely on the layout that the formatters of the libraries
enforce. A declaration that they no longer recognise is reported as gone.
"""

import ast
import importlib
import inspect
import json
import pathlib
import re
import sys
import textwrap
import typing
from collections.abc import Iterator
from typing import Any
from unittest import mock

import library_outlines

# In Python and TypeScript, applications construct only these; the library constructs the others.
CONSTRUCTED = ("Client", "Group")
OPTIONAL = " may be left out"


def public_names(clients: pathlib.Path) -> dict[str, list[str]]:
    """By language, of a folder like `clients`."""
    readers = {"python": _python, "typescript": _typescript, "go": _go, "java": _java,
               "cpp": library_outlines.cpp, "csharp": library_outlines.csharp,
               "erlang": library_outlines.erlang, "ruby": library_outlines.ruby,
               "rust": library_outlines.rust, "scala": library_outlines.scala}
    return {language: sorted(set(read(clients / language))) for language, read in readers.items()}


# -- Python --

def _python(folder: pathlib.Path) -> Iterator[str]:
    """Imports the package, because `grapevine.aio` generates its methods."""
    files = sorted((folder / "grapevine").glob("[!_]*.py"))
    with mock.patch.dict(sys.modules), mock.patch.object(sys, "path", [str(folder), *sys.path]):
        for path in ("grapevine", *(f"grapevine.{file.stem}" for file in files)):
            module = importlib.import_module(path)
            defined = [name for name, value in vars(module).items()
                       if getattr(value, "__module__", "") == path and not name.startswith("_")]
            for name in getattr(module, "__all__", defined):
                yield from _python_value(f"{path}.{name}", getattr(module, name))
    for file in sorted((folder / "grapevine" / "adapters").glob("[!_]*.py")):
        yield from _python_declared(f"grapevine.adapters.{file.stem}",
                                    ast.parse(file.read_text()).body)


def _python_declared(scope: str, body: list[ast.stmt]) -> Iterator[str]:
    """Reads an adapter without an import, which would need its framework."""
    for node in body:
        if isinstance(node, ast.ClassDef) and _is_public_in_python(node.name):
            yield f"{scope}.{node.name}"
            yield from _python_declared(f"{scope}.{node.name}", node.body)
        elif isinstance(node, (ast.FunctionDef, ast.AsyncFunctionDef)):
            if node.name == "__init__":
                yield from _python_calls(scope, _python_stub(node))
            elif _is_public_in_python(node.name):
                yield from _python_value(f"{scope}.{node.name}", _python_stub(node))


def _python_stub(node: ast.FunctionDef | ast.AsyncFunctionDef) -> Any:
    """A function with the parameters of `node`, but without their types and default values."""
    for each in ast.walk(node.args):
        if isinstance(each, ast.arg):
            each.annotation = None
    node.args.defaults = [ast.Constant(None) for _ in node.args.defaults]
    node.args.kw_defaults = [each and ast.Constant(None) for each in node.args.kw_defaults]
    keyword = "async def" if isinstance(node, ast.AsyncFunctionDef) else "def"
    names: dict[str, Any] = {}
    exec(f"{keyword} stub({ast.unparse(node.args)}): pass", names)
    return names["stub"]


def _python_value(name: str, value: Any) -> Iterator[str]:
    yield name
    for choice in typing.get_args(value):
        yield f"{name} includes {getattr(choice, '__name__', choice)}"
    if inspect.isfunction(value):
        yield from _python_calls(name, value)
    if not inspect.isclass(value):
        return
    if value.__name__ in CONSTRUCTED:
        yield from _python_calls(name, value)
    for base in value.__mro__:
        if issubclass(base, Exception) and base is not value:
            yield f"{name} is a {base.__name__}"
        if base.__module__.startswith("grapevine"):
            for member in filter(_is_public_in_python, _python_members(base)):
                yield from _python_value(f"{name}.{member}", getattr(value, member, None))


def _is_public_in_python(name: str) -> bool:
    return not name.startswith("_") or bool(re.fullmatch(r"__a?(enter|exit|iter|next)__", name))


def _python_members(kind: type) -> set[str]:
    """Methods, declared fields, and attributes that methods assign."""
    tree = ast.parse(textwrap.dedent(inspect.getsource(kind)))
    assigned = {node.attr for node in ast.walk(tree)
                if isinstance(node, ast.Attribute) and isinstance(node.ctx, ast.Store) and
                isinstance(node.value, ast.Name) and node.value.id == "self"}
    return {*vars(kind), *inspect.get_annotations(kind), *assigned}


def _python_calls(name: str, function: Any) -> Iterator[str]:
    if name.endswith("__"):
        return  # Only the interpreter calls it.
    prefix = "await " if inspect.iscoroutinefunction(function) else ""
    parameters = [each for each in inspect.signature(function).parameters.values()
                  if each.name != "self"]
    keywords = [each for each in parameters if each.kind == each.KEYWORD_ONLY]
    required = [f"{each.name}=" for each in keywords if each.default is each.empty]
    positional = [("*" if each.kind == each.VAR_POSITIONAL else each.name,
                   each.kind == each.VAR_POSITIONAL or each.default is not each.empty)
                  for each in parameters if each.kind not in (each.KEYWORD_ONLY, each.VAR_KEYWORD)]
    for arguments in _argument_lists(positional):
        yield f"{prefix}{name}({', '.join(arguments + required)})"
    for each in parameters:
        if each.kind in (each.KEYWORD_ONLY, each.POSITIONAL_OR_KEYWORD):
            yield f"{name}(..., {each.name}=)"


def _argument_lists(parameters: list[tuple[str, bool]]) -> Iterator[list[str]]:
    """The possible calls, for parameters with their names and whether they are optional."""
    for count in range(len(parameters) + 1):
        if all(is_optional for _, is_optional in parameters[count:]):
            yield [name for name, _ in parameters[:count]]


# -- Languages with braces --

def _code(*files: pathlib.Path) -> str:
    """The text without comments; only the mark `@internal` stays of them."""
    def replace(match: re.Match[str]) -> str:
        if not match[0].startswith("/"):
            return match[0]
        return "@internal" if "@internal" in match[0] else ""
    literal_or_comment = r""""(?:\\.|[^"\\\n])*"|'(?:\\.|[^'\\\n])*'|`[^`]*`|//[^\n]*|/\*.*?\*/"""
    return "\n".join(re.sub(literal_or_comment, replace, file.read_text(), flags=re.S)
                     for file in files)


def _split(text: str, separator: str = ",") -> list[str]:
    """Splits at the separators outside of brackets, up to the first unmatched closing bracket."""
    parts, depth = [""], 0
    for token in re.findall(r"=>|<-|.", text, flags=re.S):
        depth += (token in tuple("([{<")) - (token in tuple(")]}>"))
        if depth < 0:
            break
        if depth == 0 and token == separator:
            parts.append("")
        else:
            parts[-1] += token
    return [" ".join(part.split()) for part in parts if part.strip()]


# -- TypeScript --

def _typescript(folder: pathlib.Path) -> Iterator[str]:
    sources = folder / "src"
    # A declaration reaches to the next line that begins with a letter.
    declarations = {
        match[1]: match[0] for match in re.finditer(
            r"^export (?:\w+ )*?(?:class|interface|type|function|const) (\w+).*?(?=^\w|\Z)",
            _code(*sorted(sources.glob("*.ts"))), flags=re.M | re.S)}
    for entry, target in json.loads((folder / "package.json").read_text())["exports"].items():
        prefix = entry.removeprefix(".").removeprefix("/")
        file = target if isinstance(target, str) else target["default"]  # A text until 0.7.0.
        for name in _typescript_exports(sources / f"{pathlib.Path(file).stem}.ts"):
            path = f"{prefix}.{name}".removeprefix(".")
            yield path
            for use in _typescript_uses(name, declarations):
                yield path + use


def _typescript_exports(file: pathlib.Path) -> Iterator[str]:
    code = _code(file)
    for names, source in re.findall(r'^export (?:type )?(\{[^}]*\}|\*) from "(.*)\.js"', code,
                                    flags=re.M):
        if names == "*":
            yield from _typescript_exports(file.parent / f"{source}.ts")
        else:
            yield from (name.split()[-1] for name in _split(names[1:]))
    yield from re.findall(r"^export (?:\w+ )*?(?:class|interface|type|function|const) (\w+)", code,
                          flags=re.M)


def _typescript_uses(name: str, declarations: dict[str, str]) -> Iterator[str]:
    """What can follow the name; inherited members count."""
    text = declarations.get(name, "")
    if text.startswith("export type"):
        for variant in _split(text.partition("=")[2].strip().removesuffix(";"), "|"):
            fields = _split(variant[1:], ";") if variant.startswith("{") else [variant]
            yield f" includes {fields[0]}"
            for field in fields[1:]:
                yield f" includes {fields[0]} with {field.partition(':')[0]}"
        return
    if re.match(r"export (?:async )?function", text):
        return  # Its body has local variables, which look like members.
    head, _, body = text.partition("{\n")
    if base := re.search(r"extends (?:\w+<)*(\w+)", head):
        yield from (use for use in _typescript_uses(base[1], declarations)
                    if "Required<" not in head or not use.endswith(OPTIONAL))
    member = (r"^(  @internal\n)?  ((?:[a-z]+ )*)\*?(\w+|\[Symbol\.\w+\])(\??)(?:<[^(\n]*>)?"
              r"(\(|:| =|;)")
    for match in re.finditer(member, body, flags=re.M):
        is_internal, modifiers, field, optional, following = match.groups()
        if is_internal or re.search("private|protected", modifiers):
            continue
        parameters = _split(body[match.end():]) if following == "(" else []
        if field == "constructor":
            if name not in CONSTRUCTED and "extends Error" not in head:
                continue
            for parameter in parameters:
                if declared := re.match(r"(?:public |readonly )+(\w+)", parameter):
                    yield f".{declared[1]}"
            if name not in CONSTRUCTED:
                continue
        path = f"{'.static ' if 'static' in modifiers else '.'}{field}"
        yield path
        if optional:
            yield path + OPTIONAL
        if following == "(" and "get" not in modifiers.split():
            forms = [("_", len(_split(each, "=")) > 1 or bool(re.match(r"\w+\?|\.\.\.", each)))
                     for each in parameters]
            yield from (f"{path}({', '.join(each)})" for each in _argument_lists(forms))


# -- Go --

def _go(folder: pathlib.Path) -> Iterator[str]:
    for package in sorted({file.parent for file in folder.rglob("*.go")}):
        code = _code(*(file for file in sorted(package.glob("*.go"))
                       if not file.name.endswith("_test.go")))
        name = re.findall(r"^package (\w+)", code, flags=re.M)[0]
        if name != "main" and "internal" not in package.relative_to(folder).parts:
            yield from (f"{name}.{use}" for use in _go_package(code))


def _go_package(code: str) -> Iterator[str]:
    members: dict[str, list[str]] = {}
    embedded: dict[str, list[str]] = {}
    for match in re.finditer(r"^func (?:\((?:\w+ )?\*?(\w+)\) )?([A-Z]\w*)(?:\[.*?\])?"
                             r"(\((?s:.*?)) \{(?: .*\})?$", code, flags=re.M):
        members.setdefault(match[1] or "", []).append(match[2] + _go_signature(match[3]))
    for name, body in re.findall(r"^type (\w+) (?:struct|interface) ?\{( [^\n]*(?=\}$)|.*?(?=^\}))",
                                 code, flags=re.M | re.S):
        for line in re.findall(r"^[\t ](\S.*?) *(?:`.*)?$", body, flags=re.M):
            if field := re.fullmatch(r"(\w+(?:, \w+)*) +(.*)", line):
                uses = [f"{each} {field[2]}" for each in field[1].split(", ")]
            else:
                uses = [line]
                embedded.setdefault(name, []).append(line)
            members.setdefault(name, []).extend(use for use in uses if use[0].isupper())

    def with_promoted(name: str) -> Iterator[str]:
        yield from members.get(name, [])
        for inner in embedded.get(name, []):
            yield from with_promoted(inner)

    yield from members.get("", [])
    for name in re.findall(r"^type ([A-Z]\w*)", code, flags=re.M):
        yield name
        yield from (f"{name}.{use}" for use in with_promoted(name))
    yield from re.findall(r"^(?:var|const) ([A-Z]\w*)", code, flags=re.M)
    for block in re.findall(r"^(?:var|const) \((.*?)^\)", code, flags=re.M | re.S):
        yield from re.findall(r"^\t([A-Z]\w*)", block, flags=re.M)


def _go_signature(text: str) -> str:
    """`(a, b string) (err error)` gives `(string, string) error`: callers see only the types."""
    def types(declarations: list[str]) -> str:
        if not any(" " in each for each in declarations):
            return ", ".join(declarations)
        found: list[str] = []
        for each in reversed(declarations):
            found.insert(0, each.partition(" ")[2] or found[0])
        return ", ".join(found)
    parameters, *results = _split(text, " ")
    result = " ".join(results)
    if result.startswith("("):
        returned = types(_split(result[1:]))
        result = f"({returned})" if ", " in returned else returned
    return f"({types(_split(parameters[1:]))}) {result}".strip()


# -- Java --

def _java(folder: pathlib.Path) -> Iterator[str]:
    for sources in (folder / "src/main/java", folder / "openfeature/src/main/java"):
        yield from _java_sources(sources)


def _java_sources(sources: pathlib.Path) -> Iterator[str]:
    for file in sorted(sources.rglob("*.java")):
        code = re.sub(r""""(?:\\.|[^"\\\n])*"|'(?:\\.|[^'\\\n])*'|@\w+(?:\(.*?\))?""", "",
                      _code(file))
        yield from _java_scope(".".join(file.parent.relative_to(sources).parts), "package", code)


def _java_declarations(code: str) -> Iterator[tuple[str, str]]:
    """The head and the body of each declaration in a scope."""
    depth = begin = opened = 0
    for match in re.finditer(r"[{};]|\Z", code):
        if match[0] == "{":
            opened = opened if depth else match.start()
            depth += 1
        elif match[0] == "}":
            depth -= 1
            if depth == 0:
                yield " ".join(code[begin:opened].split()), code[opened + 1:match.start()]
                begin = match.end()
        elif depth == 0:
            yield " ".join(code[begin:match.start()].split()), ""
            begin = match.end()


def _java_scope(scope: str, kind: str, code: str) -> Iterator[str]:
    for index, (head, body) in enumerate(_java_declarations(code)):
        words = head.split()
        if kind == "enum" and index == 0:
            yield from (f"{scope}.{each.partition('(')[0]}" for each in _split(head))
        elif not words or "private" in words or not ("public" in words or kind == "interface"):
            continue
        elif declared := re.search(r"\b(class|interface|enum|record) (\w+)(.*)", head):
            name, rest = f"{scope}.{declared[2]}", declared[3]
            yield name
            for component in _split(rest[1:]) if declared[1] == "record" else []:
                result, _, accessor = component.rpartition(" ")
                yield f"{name}.{accessor}() {result}"
            for bases in re.findall(r"(?:extends|implements) ([\w.]+(?:, [\w.]+)*)", rest):
                yield from (f"{name} is a {base}" for base in bases.split(", "))
            yield from _java_scope(name, declared[1], body)
        else:
            yield f"{scope}.{_java_member(head)}"


def _java_member(head: str) -> str:
    """`put(String, byte[]) Entry` or `status int`."""
    head = re.sub(r"\b(public|final|default|abstract|synchronized) ", "", head.partition(" =")[0])
    before, bracket, rest = head.partition("(")
    result, _, name = before.rpartition(" ")
    if bracket:
        name += f"({', '.join(each.rpartition(' ')[0] for each in _split(rest))})"
    return f"{name} {result}".strip() + "".join(rest.partition(" throws ")[1:])
