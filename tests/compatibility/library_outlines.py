"""The public names of the libraries for C++, C#, Erlang, Ruby, Rust and Scala.

See `library_names.py`. These readers find the scope of a declaration by its indentation. They
record names, the numbers of arguments and Ruby's keywords, but no types.
"""

import dataclasses
import pathlib
import re
from collections.abc import Iterable, Iterator


@dataclasses.dataclass
class Statement:
    """A line, with those that complete its parentheses, and what is indented below it."""

    text: str
    inner: list["Statement"] = dataclasses.field(default_factory=list)


def _outline(files: Iterable[pathlib.Path], comment: str = r"//.*|/\*(?s:.*?)\*/",
             quoted: str = r"'(?:\\.|[^'\\\n])'") -> list[Statement]:
    code = re.sub(rf'({comment})|"(?:\\.|[^"\\\n])*"|{quoted}',
                  lambda match: "" if match[1] else '""',
                  "\n".join(file.read_text() for file in sorted(files)))
    scopes = [(-1, Statement(""))]
    for line in filter(str.strip, code.splitlines()):
        last = scopes[-1][1]
        if last.text.count("(") > last.text.count(")") or line.lstrip().startswith("extends "):
            last.text += " " + line.strip()
            continue
        # The access labels of C++ stand in the column of their class.
        is_label = line.strip() in ("public:", "protected:", "private:")
        indent = len(line) - len(line.lstrip()) + (4 if is_label else 0)
        while scopes[-1][0] >= indent:
            scopes.pop()
        scopes[-1][1].inner.append(Statement(line.strip()))
        scopes.append((indent, scopes[-1][1].inner[-1]))
    return scopes[0][1].inner


def _items(text: str) -> list[str]:
    """The items of a list with commas, up to its closing bracket, without inner brackets."""
    flat, depth = "", 0
    for letter in re.sub("[=-]>", "", text):
        depth += (letter in "([{<") - (letter in ")]}>")
        if depth < 0:
            break
        flat += letter if depth == 0 and letter not in ")]}>" else ""
    return [item.strip() for item in flat.split(",") if item.strip()]


def _calls(name: str, parameters: list[str]) -> Iterator[str]:
    """`name/2` for each possible number of arguments."""
    required = [each for each in parameters if not re.search(r"=|^\*|\*$|^params ", each)]
    for count in range(len(required), len(parameters) + 1):
        yield f"{name}/{count}"


def cpp(folder: pathlib.Path) -> Iterator[str]:
    return _cpp_scope("", _outline((folder / "include").rglob("*.hpp")), is_public=True)


def _cpp_scope(scope: str, statements: list[Statement], is_public: bool) -> Iterator[str]:
    for statement in statements:
        text = re.sub(r"\[\[.*?\]\] |std::function<.*?\)>", "", statement.text)
        if text in ("public:", "protected:", "private:"):
            is_public = text == "public:"
        elif not is_public or re.match(r"[#}~]|namespace|template|(struct|class) \w+;", text):
            continue
        elif kind := re.match(r"(struct|class|enum class) (\w+).*?\{(.*)", text):
            name = scope + kind[2]
            yield name
            values = _items(kind[3]) if kind[1] == "enum class" else []
            yield from (f"{name}::{value}" for value in values)
            yield from _cpp_scope(f"{name}::", statement.inner, kind[1] != "class")
        elif text.startswith("using "):
            yield from (scope + name for name in re.findall(r"^using (\w+) =", text))
        elif call := re.match(r"[^=({]*?(operator[^(]+|\w+)\((.*)", text):
            if not text.endswith("= delete;"):
                yield from _calls(scope + call[1], _items(call[2]))
        else:
            yield from (scope + field.partition("=")[0].split()[-1]
                        for field in _items(text.rstrip(";")))


def csharp(folder: pathlib.Path) -> Iterator[str]:
    for namespace in _outline((folder / "src").glob("*.cs")):
        yield from _csharp_scope("", namespace.inner)


def _csharp_scope(scope: str, statements: list[Statement]) -> Iterator[str]:
    for statement in statements:
        text = statement.text
        if not text.startswith("public "):
            continue
        if kind := re.match(r"(?:\w+ )*?(class|struct|enum) (\w+)[^{]*\{?(.*)", text):
            name = scope + kind[2]
            yield name
            yield from (f"{name}.{value}" for value in _items(kind[3]) if kind[1] == "enum")
            yield from _csharp_scope(f"{name}.", statement.inner)
        elif member := re.search(r"(\w+)(?:<\w+>)?(\(|(?<=this)\[| \{| =|;)(.*)", text):
            name = scope + member[1]
            yield from _calls(name, _items(member[3])) if member[2] in ("(", "[") else [name]
            if "; set;" in text:
                yield f"{name} can be set"


def erlang(folder: pathlib.Path) -> Iterator[str]:
    """The other modules export only for these two."""
    for module in ("grapevine", "grapevine_group"):
        code = (folder / "grapevine" / "src" / f"{module}.erl").read_text()
        for is_type, names in re.findall(r"^-export(_type)?\(\[(.*?)\]", code, flags=re.M | re.S):
            if "handle_call/3" not in names:  # Only gen_server calls those.
                yield from (f"{'type ' if is_type else ''}{module}:{name}"
                            for name in _items(names))


def ruby(folder: pathlib.Path) -> Iterator[str]:
    modules = _outline((folder / "lib").rglob("*.rb"), r"#(?! :nodoc:|\{).*", r"'[^'\n]*'")
    statements = [statement for module in modules for statement in module.inner]
    hidden = [name for each in statements if each.text.startswith("private_constant")
              for name in re.findall(r":(\w+)", each.text)]
    return (name for name in _ruby_scope("", statements) if name.split(".")[0] not in hidden)


def _ruby_scope(scope: str, statements: list[Statement]) -> Iterator[str]:
    for statement in statements:
        text = statement.text
        if text in ("private", "protected"):
            return
        if kind := re.match(r"(?:class|module) (\w+)|(\w+) = Value\.define\((.*?)\)", text):
            name = scope + (kind[1] or kind[2])
            yield name
            yield from (f"{name}.{field[1:]}" for field in _items(kind[3] or ""))
            yield from _ruby_scope(f"{name}.", statement.inner)
        elif text.startswith(("attr_", "alias_method")):
            yield from (scope + name for name in re.findall(r":([\w?]+)", text))
        elif (call := re.match(r"def ([^ (]+)(?:\((.*))?", text)) and ":nodoc:" not in text:
            if call[1] == "initialize" and scope not in ("Client.", "TestGroup."):
                continue  # The library constructs the others.
            name, parameters = scope + call[1], _items(call[2] or "")
            yield from _calls(name, [each for each in parameters
                                     if not re.match(r"\w+:|&|\*\*", each)])
            yield from (f"{name}({keyword})" for each in parameters
                        for keyword in re.findall(r"^\w+:", each))


def rust(folder: pathlib.Path) -> Iterator[str]:
    sources = folder / "src"
    root = (sources / "lib.rs").read_text()
    public = {name for names in re.findall(r"^pub use \w+::\{?([^;]*)", root, flags=re.M)
              for name in _items(names)}
    for module in re.findall(r"^pub mod (\w+);", root, flags=re.M):
        public.update(re.findall(r"^pub \w+ (\w+)", (sources / f"{module}.rs").read_text(), re.M))
    yield from public
    for statement in _outline(sources.glob("*.rs")):
        kind = re.match(r"(pub struct|pub enum|impl) (?:(\S+) for )?(\w+)", statement.text)
        if not kind or kind[3] not in public:
            continue
        if kind[2]:
            yield f"{kind[3]} is {kind[2].rpartition('::')[2]}"
        for member in statement.inner:
            yield from (f"{kind[3]}::{use}" for use in _rust_member(member, kind[1]))


def _rust_member(member: Statement, kind: str) -> Iterator[str]:
    if member.text.startswith("setters!"):
        yield from (f"{each.text.partition('(')[0]}/1" for each in member.inner)
    elif call := re.match(r"pub fn (\w+)(?:<.*?>)?\((.*)", member.text):
        yield from _calls(call[1], [each for each in _items(call[2]) if not each.endswith("self")])
    else:
        yield from re.findall(r"^\w+" if kind == "pub enum" else r"^pub (\w+):", member.text)


def scala(folder: pathlib.Path) -> Iterator[str]:
    return _scala_scope("", _outline((folder / "src" / "main").rglob("*.scala")))


def _scala_scope(scope: str, statements: list[Statement]) -> Iterator[str]:
    for statement in statements:
        declared = re.match(r"((?:[a-z]+ )*?)(class|trait|object|def|val|type) (\w+)(?:\[.*?\])?"
                            r"(?:\((.*))?", statement.text)
        if not declared or re.search("private|protected", declared[1]):
            continue
        name, parameters = scope + declared[3], _items(declared[4] or "")
        yield name
        if declared[4] and (declared[2] == "def" or "case" in declared[1]):
            # Callers can name each parameter, and those of a case class are its fields.
            yield from (f"{name}({each.partition(':')[0]})" for each in parameters)
            yield from _calls(name, parameters)
        if declared[2] in ("class", "trait", "object"):
            yield from _scala_scope(f"{name}.", statement.inner)
