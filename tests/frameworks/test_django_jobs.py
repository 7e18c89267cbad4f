"""A worker renews the database connections of Django."""

import json

import pytest

from harness.overlays import Overlay
from installed import AGES, Program, install


@pytest.mark.parametrize("age", AGES)
@pytest.mark.parametrize("kind, max_age, connections", [
    ("blocking", 0, {"opened": 3, "open": 0}),
    ("blocking", None, {"opened": 2, "open": 1}),
    ("asyncio", 0, {"opened": 2, "open": 1}),
])
def test_a_restart_of_the_database_fails_no_job(age, kind, max_age, connections):
    with Overlay() as overlay, Program(
            install("python", age), "venv/bin/python", "database_jobs.py", kind,
            json.dumps(max_age), overlay.folder / "shop.db",
            GRAPEVINE_STATE=overlay.add("one").state) as program:
        assert json.loads(program.line() or "null") == connections, program.log()
