"""The score `lost`: acknowledged writes that a host lacks or has undone at the end of a run."""

import math
from collections.abc import Iterator

from journal import Journal, Point, Reading, Write

# A daemon stores what it has learned from others in the background, well within this time.
STORING_SECONDS = 3


def judge_writes(journal: Journal) -> Iterator[Point]:
    added = {item for write in journal.writes for item in write.adds}
    # A write without an answer may have taken effect too.
    removed = {item for write in journal.writes for item in write.removes}
    for write in journal.writes:
        for item in sorted((write.adds - removed) | write.removes):
            wrong = [each.host for each in journal.last_readings
                     if (item in each.items) != (item in write.adds)]
            if wrong and write.is_acknowledged and has_surviving_disk(journal, write, item):
                verb = "written" if item in write.adds else "removed"
                yield Point("lost", write.at, f"'{item}' was {verb} on {write.host}, and that is "
                                              f"undone on {', '.join(wrong)}")
    for item in sorted({item for each in journal.last_readings for item in each.items} - added):
        yield Point("lost", journal.last_readings[0].at, f"nobody has written '{item}'")


def has_surviving_disk(journal: Journal, write: Write, item: str) -> bool:
    def survives(seen: Write | Reading) -> bool:
        return not journal.history.changes(
            lambda world: world.disk_losses.get(seen.host), seen.at, math.inf)

    def is_stored(reading: Reading) -> bool:
        return journal.history.always(
            lambda world: world.daemon_runs[reading.host], reading.at, reading.at + STORING_SECONDS)

    if survives(write):
        return True
    holders = set()
    for reading in filter(survives, journal.readings):
        if item in reading.items:
            holders.add(reading.host)
        # An absence shows a removal only on a host that had the item.
        if (reading.host in holders and (item in reading.items) == (item in write.adds)
                and is_stored(reading)):
            return True
    return False
