#!/usr/bin/env python3
"""The chat programs of all languages talk to each other, each over a daemon of its own."""

import argparse
import pathlib
import sys

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[2] / "clients/conformance"))

from languages import BUILT, LANGUAGES, PATIENCE_SECONDS, Program, install
from world import World, expect


def all_see(chats: dict[str, Program], line: str) -> None:
    for name, chat in chats.items():
        expect(chat.read, line)
        print(f"    {name:>10} sees  {line}", flush=True)


def all_see_each_other(chats: dict[str, Program]) -> None:
    all_see(chats, f"* here: {', '.join(sorted(chats))}")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("languages", nargs="*", default=LANGUAGES)
    languages = install(parser.parse_args().languages)
    with World() as world:
        chats = {}
        for name in languages:
            print(f"{name} joins")
            world.start(name)
            state = str(world.root / name)
            chats[name] = Program(BUILT / name / "chat", name, GRAPEVINE_STATE=state)
            world.callback(chats[name].kill)
        all_see_each_other(chats)
        for name, chat in chats.items():
            print(f"{name} writes")
            chat.write("¡hola!")
            all_see(chats, f"{name}: ¡hola!")
        print(f"{languages[0]} is killed")
        chats.pop(languages[0]).kill()
        while chats:
            all_see_each_other(chats)
            name, chat = chats.popitem()
            print(f"{name} leaves")
            chat.end_input()
            expect(lambda: chat.process.wait(PATIENCE_SECONDS), 0, seconds=0)


if __name__ == "__main__":
    main()
