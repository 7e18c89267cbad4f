"""tests/shipped.md has a row for each file that we ship, and its tests exist."""

import fnmatch
import re
import subprocess
import unittest

import pytest

from harness.daemons import CHECKOUT

PAGE = "tests/shipped.md"
FOLDERS = ("examples/", "packaging/")


def rows():
    """Of each row: the code spans of its first cell, and those of its last."""
    lines = re.findall(r"^\| (`.*) \|$", (CHECKOUT / PAGE).read_text(), re.M)
    return [(re.findall("`(.*?)`", ours), re.findall("`(.*?)`", tests))
            for ours, _, tests in (line.split(" | ") for line in lines)]


class Shipped(unittest.TestCase):
    @unittest.skipUnless((CHECKOUT / ".git").exists(), "only git knows which files are ours")
    @pytest.mark.smoke
    def test_each_file_has_a_row_and_each_row_a_file(self):
        files = subprocess.check_output(["git", "ls-files", *FOLDERS], cwd=CHECKOUT,
                                        text=True).splitlines()
        covered = set()
        for pattern in (span for spans, _ in rows() for span in spans):
            if pattern.startswith(FOLDERS):
                found = fnmatch.filter(files, re.sub("/$", "/*", pattern))
                self.assertTrue(found, f"{PAGE} names {pattern}, which matches no file")
                covered.update(found)
        self.assertEqual(sorted(set(files) - covered), [], f"these files have no row in {PAGE}")

    @pytest.mark.smoke
    def test_each_row_names_tests_that_exist(self):
        """A name belongs to the file before it."""
        self.assertTrue(rows())
        for ours, tests in rows():
            self.assertTrue(tests and "/" in tests[0], f"the row of {ours} names no file of tests")
            for span in tests:
                if "/" in span:
                    file = CHECKOUT / span
                    self.assertTrue(file.is_file(), f"{PAGE} names {span}, which does not exist")
                else:
                    self.assertTrue(f"def {span}(" in file.read_text(),
                                    f"{PAGE} names {span}, which is not in {file}")
