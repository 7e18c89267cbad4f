"""What tests share that look into the state folder."""

import contextlib
import pathlib
import shutil
import sqlite3
import tempfile


def change(database: pathlib.Path, script: str) -> None:
    with contextlib.closing(sqlite3.connect(database)) as connection:
        connection.executescript(script)


def stored_values(folder: pathlib.Path, key: str) -> list[bytes]:
    """Reads a copy of the database of a running daemon. Empty if the copy met a write."""
    with tempfile.TemporaryDirectory(prefix="gv-system-") as copy:
        for name in ("state.db", "state.db-wal"):
            shutil.copy(folder / name, copy)
        with contextlib.closing(sqlite3.connect(f"{copy}/state.db")) as connection:
            try:
                rows = connection.execute("SELECT value FROM entries WHERE key = ?", [key])
                return [value for value, in rows]
            except sqlite3.DatabaseError:
                return []


def to_first_layout(database: pathlib.Path) -> None:
    """Gives the database the table and the schema of state folder 1."""
    change(database, """
        ALTER TABLE entries RENAME TO newer;
        CREATE TABLE entries(bucket TEXT NOT NULL, key TEXT NOT NULL, value BLOB NOT NULL,
                             PRIMARY KEY(bucket, key)) WITHOUT ROWID;
        INSERT INTO entries SELECT * FROM newer; DROP TABLE newer; VACUUM;
        PRAGMA user_version=1;""")


def disk_bytes(folder: pathlib.Path) -> int:
    return sum(file.stat().st_size for file in folder.glob("state.db*"))
