"""What a daemon does with the files that it finds in its state folder."""

import os
import unittest

import pytest

from harness.agents import Agent
from harness.state_files import change, disk_bytes, to_first_layout
from harness.waiting import PATIENCE, eventually


class StateFolder(unittest.TestCase):
    def setUp(self) -> None:
        self.agent = Agent("--overlay", "demo", "--bind", "127.0.0.1:0")
        self.addCleanup(self.agent.__exit__)
        self.database = self.agent.state / "state.db"
        self.log = self.agent.state / "state.db-wal"

    def assert_refused(self, reason: str) -> None:
        before = {file: file.read_bytes() for file in self.agent.state.glob("state.db*")}
        self.agent.launch()
        self.assertEqual(self.agent.process.wait(PATIENCE), 1)
        self.assertIn(reason, self.agent.log())
        self.assertEqual({file: file.read_bytes() for file in before}, before)

    def assert_logged(self, text: str) -> None:
        eventually(lambda: text in self.agent.log(), self.agent.log)

    @pytest.mark.smoke
    def test_an_empty_or_missing_database_is_no_first_start(self) -> None:
        self.agent.start().kill()
        self.database.write_bytes(b"")
        self.assert_refused(f"{self.database} is damaged: the file is empty")
        self.database.unlink()
        self.assert_refused("the file is missing, but its log exists")
        self.log.unlink()
        self.agent.start()

    def test_nor_is_a_database_without_its_table(self) -> None:
        self.agent.start().stop()
        change(self.database, "DROP TABLE entries; PRAGMA user_version=0")
        self.assert_refused(f"{self.database} is damaged: it does not have the tables")

    def test_a_torn_end_of_the_log_is_normal(self) -> None:
        self.agent.start()
        for key in ("whole", "torn"):
            self.agent.ask_overlay("PUT", f"/state/{key}", {"value": "v"})
        self.agent.kill()
        os.truncate(self.log, self.log.stat().st_size - 100)
        self.assertEqual(self.agent.start().ask_overlay("GET", "/state/whole").status, 200)

    def test_an_old_folder_is_migrated_only_with_a_copy_and_shrinks(self) -> None:
        values = {f"key{number}": "v" * 1100 for number in range(500)}
        self.agent.start().ask_overlay("POST", "/state", {"values": values})
        dump = self.agent.run("state", "dump")
        self.agent.stop()
        to_first_layout(self.database)
        before = self.database.read_bytes()
        obstacle = self.agent.state / "state.db.new"
        obstacle.mkdir()
        self.agent.launch()
        self.assertEqual(self.agent.process.wait(PATIENCE), 1)
        self.assertIn("must be copied and migrated", self.agent.log())
        self.assertEqual(self.database.read_bytes(), before)
        obstacle.rmdir()
        self.assertEqual(self.agent.start().run("state", "dump"), dump)
        self.assert_logged("state.db.before-3 is the way back")
        self.agent.stop()
        (self.agent.state / "state.db.before-3").unlink()
        self.assertLess(disk_bytes(self.agent.state), len(before) / 3)

    def test_a_file_that_is_no_token_is_never_overwritten(self) -> None:
        mine = self.agent.folder / "mine"
        self.agent.arguments += ["--http-token-file", str(mine)]
        mine.write_text("gv_my own\n")
        self.assert_refused(f"{mine} exists and holds no token")
        self.assertEqual(mine.read_text(), "gv_my own\n")
        mine.write_text("")
        self.agent.start().stop()
        token = mine.read_text().strip()
        for content, is_reported in (("other", True), ("gv_" + "A" * 43, True),
                                     (f"\ufeff{token}\r\n", False)):
            mine.write_bytes(content.encode())
            (self.agent.folder / "log").unlink()
            self.agent.start().stop()
            self.assertEqual("holds no token" in self.agent.log(), is_reported, content)
            self.assertEqual(mine.read_bytes(), content.encode())

    def test_what_others_can_read_is_closed_or_reported(self) -> None:
        self.agent.start().kill()
        self.assertNotIn("open to other users", self.agent.log())
        for path in (self.agent.state, self.database, self.log, self.agent.state / "token"):
            path.chmod(0o755)
        self.agent.start()
        self.assert_logged(f"chmod go-rw {self.agent.state}")
        self.assert_logged("the token is open to other users")
        for path in (self.database, self.log):
            self.assertEqual(path.stat().st_mode & 0o77, 0)
