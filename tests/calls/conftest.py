"""The programs that the tests of calls use, and the options that choose some of them."""

import sys
from pathlib import Path

import pytest

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "clients/conformance"))

from adapters import install_all_adapters


def pytest_addoption(parser: pytest.Parser) -> None:
    for flag, name in (("--adapter", "adapter"), ("--server", "shop")):
        parser.addoption(flag, action="append", type=lambda path: Path(path).absolute(),
                         help=f"build/libraries/*/{name}-NAME, instead of all; can be repeated")
    parser.addoption("--event", action="append", help="of test_calls.py, instead of all")
    parser.addoption("--rounds", type=int, default=3, help="how often the shop is deployed")


@pytest.fixture(scope="session")
def adapters(pytestconfig: pytest.Config) -> list[Path]:
    """With this scope they are installed before a test is isolated from the registries."""
    return pytestconfig.option.adapter or install_all_adapters()
