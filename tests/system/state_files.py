"""What tests share that look into the state folder."""

import contextlib
import pathlib
import sqlite3


def change(database: pathlib.Path, script: str) -> None:
    with contextlib.closing(sqlite3.connect(database)) as connection:
        connection.executescript(script)


def to_first_layout(database: pathlib.Path) -> None:
    """As the release eab10b4 made it."""
    change(database, """
        ALTER TABLE entries RENAME TO newer;
        CREATE TABLE entries(bucket TEXT NOT NULL, key TEXT NOT NULL, value BLOB NOT NULL,
                             PRIMARY KEY(bucket, key)) WITHOUT ROWID;
        INSERT INTO entries SELECT * FROM newer; DROP TABLE newer; VACUUM;""")


def disk_bytes(folder: pathlib.Path) -> int:
    return sum(file.stat().st_size for file in folder.glob("state.db*"))
