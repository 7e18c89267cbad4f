#!/usr/bin/env python3
"""That the linter of C++ reports faults in new files, and only there."""

import json
import os
import tempfile
import unittest
from pathlib import Path
from unittest import mock

import lint_cpp

FAULT = "inline double NAME(int a) { return 1.0 * (a / 2); }\n"


class Lint(unittest.TestCase):
    def setUp(self):
        self.root = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.enterContext(mock.patch.dict(os.environ, XDG_CACHE_HOME=str(self.root / "cache")))

    def findings(self, files, exempt):
        root = self.root
        commands = json.dumps([{"command": f"c++ -std=c++23 -I{root}/src -c a.cpp"}])
        for name, text in {**files, lint_cpp.EXEMPT: "\n".join(exempt),
                           "build/compile_commands.json": commands}.items():
            (root / name).parent.mkdir(parents=True, exist_ok=True)
            (root / name).write_text(text)
        return "".join(lint_cpp.lint(root, root / "build", 1))

    def test_new_sources_headers_and_tests_are_checked(self):
        names = ["src/a/new.cpp", "src/a/b/new.hpp", "src/a/new_test.cpp", "tests/fuzz/new.cpp"]
        found = self.findings({name: FAULT.replace("NAME", f"half{index}")
                               for index, name in enumerate(names)}, [])
        for name in names:
            self.assertRegex(found, f"{name}:1:.*bugprone-integer-division")

    def test_an_old_header_is_exempt_also_where_a_new_file_includes_it(self):
        files = {"src/a/old.hpp": FAULT, "src/a/new.cpp": '#include "a/old.hpp"\n'}
        self.assertEqual(self.findings(files, ["src/a/old.hpp"]), "")

    def test_a_unit_that_has_passed_is_checked_again_after_a_change_of_a_header(self):
        files = {"src/a/new.cpp": '#include "b/old.hpp"\ndouble f(N a) { return 1.0 * (a / 2); }\n',
                 "src/b/old.hpp": "using N = double;\n"}
        self.assertEqual(self.findings(files, ["src/b/old.hpp"]), "")
        files["src/b/old.hpp"] = "using N = int;\n"
        for _ in range(2):
            self.assertIn("bugprone-integer-division", self.findings(files, ["src/b/old.hpp"]))

    def test_two_clones_share_what_has_passed(self):
        for clone in (self.root / "first", self.root / "second"):
            self.root = clone
            self.assertEqual(self.findings({"src/a/new.cpp": "int f() { return 1; }\n"}, []), "")
        self.assertEqual(len(list(lint_cpp.passed_folder().iterdir())), 1)

    def test_a_file_that_does_not_compile_is_a_finding(self):
        self.assertIn("new.cpp:1:", self.findings({"src/a/new.cpp": "nonsense\n"}, []))

    def test_an_exempt_file_that_is_gone_is_a_finding(self):
        self.assertIn("src/a/old.cpp, which is gone", self.findings({}, ["src/a/old.cpp"]))


if __name__ == "__main__":
    unittest.main()
