#!/usr/bin/env python3
"""That the page of limits is what the sources say."""

import pathlib
import tempfile
import unittest

import list_limits

SOURCES = {
    "api/a.hpp": """
        inline constexpr std::size_t kNameBytesMax = 4 * 1024;
        static constexpr std::size_t kBothMax{2 * kMembersMax};
        constexpr Duration kWaitMax = std::chrono::seconds(1'500);
        constexpr double kShareMax = 0.5;
        constexpr int kTwiceMax = 1;""",
    "api/b.cpp": "constexpr int kTwiceMax = 2;",
    "base/limits.hpp": "constexpr int kMembersMax = 20'000;",
    "sim/lab.cpp": "constexpr int kMembersMax = 10; constexpr int kRunMax = kMembersMax + 1;",
}


def updated(page: str) -> str:
    with tempfile.TemporaryDirectory() as folder:
        for name, text in SOURCES.items():
            path = pathlib.Path(folder, name)
            path.parent.mkdir(exist_ok=True)
            path.write_text(text)
        return list_limits.update(page, list_limits.find_constants(pathlib.Path(folder)))


class Limits(unittest.TestCase):
    def check(self, name: str, value: str) -> None:
        self.assertEqual(updated(f"| 7 of 1.5 MiB <!-- {name} --> |"),
                         f"| 7 of {value} <!-- {name} --> |")

    def test_the_page_is_current(self) -> None:
        self.assertEqual(list_limits.main([]), 0)

    def test_values_have_units(self) -> None:
        self.check("api/kNameBytesMax", "4 KiB")
        self.check("api/kWaitMax", "1,500 s")

    def test_constants_of_one_name_are_kept_apart(self) -> None:
        self.check("base/kMembersMax", "20,000")
        self.check("sim/kMembersMax", "10")
        self.check("api/kBothMax", "40,000")
        self.check("sim/kRunMax", "11")

    def test_an_uncertain_value_is_an_error(self) -> None:
        for name, error in (("kMembersMax", "no constant"), ("kShareMax", "whole numbers"),
                            ("kTwiceMax", "api/a.hpp and api/b.cpp")):
            with self.assertRaisesRegex(ValueError, error):
                updated(f"0 <!-- api/{name} -->")


if __name__ == "__main__":
    unittest.main()
