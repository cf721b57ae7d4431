"""Reads the archive, and decides from which base backup a time is restored.

Each database has its own pgBackRest stanza, and a restored one begins another. A copy therefore never writes to the stanza of its
origin, even under the same release name, and the history in a stanza has no branches.
"""

import dataclasses
import itertools
import json
import logging
import re
import time
from typing import TypedDict

from . import pgbackrest, settings
from .common import Failure, format_time, parse_time

LATEST = "latest"
CHOOSE_STANZA = "give one of these to --from, or to restore.from in an install"
# A WAL file ends with a commit at most this long before it is stored, unless the archive is behind.
UPLOAD_SECONDS = 5
# The primary archives a commit that is later than any change within this time.
ARCHIVE_SECONDS = 120
# pgBackRest's status codes for a stanza that is complete, not yet created, without a backup, or partly created.
READABLE = {0, 1, 2, 3}


class Span(TypedDict):
    start: int
    stop: int


class Positions(TypedDict):
    start: str
    stop: str


class Backup(TypedDict):
    label: str
    type: str
    timestamp: Span
    archive: Positions
    lsn: Positions
    info: dict[str, int]


@dataclasses.dataclass
class Stanza:
    directory: str  # the release's archive.name
    name: str
    backups: list[Backup]  # oldest first
    wal: dict[int, int] = dataclasses.field(default_factory=dict)  # when each segment was stored
    timelines: dict[int, int] = dataclasses.field(default_factory=dict)  # of each segment
    histories: set[int] = dataclasses.field(default_factory=set)  # the timelines whose history file is stored

    def __str__(self) -> str:
        return f"{self.directory}/{self.name}"

    def options(self) -> list[str]:
        return [f"--repo1-path={pgbackrest.repository_path(self.directory)}", f"--stanza={self.name}"]

    def release_id(self) -> str:
        return self.name.rpartition("-")[2]

    def last_segment(self, backup: Backup) -> int:
        """Returns the last segment before the first gap after a backup."""
        start = backup["archive"]["start"]
        reachable = {timeline(start), *self.histories}
        number = segment_number(start)
        last = number - 1
        while number in self.wal:
            if self.timelines[number] in reachable:
                last = number
            number += 1
        return last

    def has_gap(self) -> bool:
        return self.last_segment(self.backups[-1]) != max(self.wal, default=None)

    def last_gap(self) -> Span | None:
        """Returns the newest period between two base backups that lacks WAL."""
        for later, earlier in itertools.pairwise(reversed(self.ranges())):
            if self.last_segment(earlier.backup) != self.last_segment(later.backup):
                return Span(start=earlier.end, stop=later.start)
        return None

    def ranges(self) -> list["Range"]:
        ranges = []
        for backup in self.backups:
            last = self.last_segment(backup)
            if last >= segment_number(backup["archive"]["stop"]):
                start = backup["timestamp"]["stop"] + 1
                ranges.append(Range(self, backup, start, max(start, self.wal[last] - UPLOAD_SECONDS)))
        return ranges


@dataclasses.dataclass
class Range:
    """The times that one base backup can be recovered to."""

    stanza: Stanza
    backup: Backup
    start: int
    end: int

    def target_timeline(self) -> str:
        """With "latest", PostgreSQL would stop at the first missing history file, although each lists all earlier timelines."""
        last = self.stanza.timelines[self.stanza.last_segment(self.backup)]
        return "current" if last == timeline(self.backup["archive"]["start"]) else str(last)


def timeline(name: str) -> int:
    return int(name[:8], 16)


def segment_number(name: str) -> int:
    """A name has 8 digits of the timeline, and then the position. Each 4 GB has 256 segments."""
    return int(name[8:16], 16) * 256 + int(name[16:24], 16)


def read_wal(stanza: Stanza) -> None:
    listing = json.loads(pgbackrest.run(*stanza.options(), "repo-ls", "--recurse", "--output=json", f"archive/{stanza.name}"))
    stored = {}
    for path, file in listing.items():
        if match := re.search(r"/([0-9A-F]{24})-[0-9a-f]{40}(\.\w+)?$", path):
            stored[match[1]] = file["time"]
        elif match := re.search(r"/([0-9A-F]{8})\.history$", path):
            stanza.histories.add(timeline(match[1]))
    # A former primary may have archived WAL beyond the start of the next timeline, which recovery ignores.
    lowest = None
    for name in sorted(stored, reverse=True):
        number = segment_number(name)
        if lowest is None or number < lowest:
            stanza.wal[number] = stored[name]
            stanza.timelines[number] = timeline(name)
            lowest = number


def read(source: str = "") -> list[Stanza]:
    """Returns the stanzas with a base backup that NAME or NAME/STANZA selects."""
    directory, _, name = (source or settings.load()["archive"]["name"]).partition("/")
    options = [f"--repo1-path={pgbackrest.repository_path(directory)}"]
    if name:
        options.append(f"--stanza={name}")
    stanzas = []
    for listed in json.loads(pgbackrest.run(*options, "info", "--output=json"), strict=False):
        if listed["status"]["code"] not in READABLE:
            reason = re.sub(r"[^\n -~]", "?", listed["repo"][0]["status"]["message"].strip())  # it may quote what a wrong key decrypts
            advice = "check its place, its credentials, and that archive.passwordSecretName has the password that it was written with"
            raise Failure(f"cannot read the archive {directory}; {advice}:\n{reason}")
        if listed["backup"]:
            stanza = Stanza(directory, listed["name"], listed["backup"])
            read_wal(stanza)
            stanzas.append(stanza)
    return sorted(stanzas, key=lambda stanza: stanza.backups[0]["timestamp"]["start"])


def describe(stanzas: list[Stanza]) -> str:
    """Returns a line for each period without a gap."""
    lines = []
    for stanza in stanzas:
        periods: list[Range] = []
        for each in stanza.ranges():
            if periods and each.start <= periods[-1].end:
                periods[-1].end = max(periods[-1].end, each.end)
            else:
                periods.append(each)
        lines += [f"  {stanza}: from {format_time(period.start)} to {format_time(period.end)}" for period in periods]
    return "\n".join(lines)


def choose_latest(stanzas: list[Stanza]) -> Range:
    if len({stanza.release_id() for stanza in stanzas}) > 1:
        raise Failure(f"several installations have used this name; {CHOOSE_STANZA}:\n{describe(stanzas)}")
    # A name starts with the time of its creation. A lost host that has returned may still write to an earlier stanza.
    newest = max(stanzas, key=lambda stanza: stanza.name)
    if newest.has_gap():
        raise Failure(f"the archive lacks WAL since its last base backup; restore a time in these ranges:\n{describe(stanzas)}")
    return newest.ranges()[-1]


def choose_time(stanzas: list[Stanza], target: float) -> Range | None:
    matches = [each for stanza in stanzas for each in stanza.ranges() if each.start <= target <= each.end]
    if len({each.stanza.name for each in matches}) > 1:
        raise Failure(f"several databases had this name at {format_time(target)}; {CHOOSE_STANZA}:\n{describe(stanzas)}")
    return matches[-1] if matches else None


def require(source: str) -> list[Stanza]:
    stanzas = read(source)
    if not stanzas:
        name = source or settings.load()["archive"]["name"]
        raise Failure(f"the archive has no base backup of {name}: wait for the first, or check that name and archive.url or archive.volume")
    return stanzas


def choose(source: str, when: str) -> Range:
    """Returns the base backup for a time. It waits for one that is too recent to be archived."""
    if when == LATEST:
        return choose_latest(require(source))
    target = parse_time(when)
    has_waited = False
    while True:
        stanzas = require(source)
        if chosen := choose_time(stanzas, target):
            return chosen
        is_after_backup = any(stanza.backups[-1]["timestamp"]["stop"] < target for stanza in stanzas)
        is_recent = 0 <= time.time() - target < ARCHIVE_SECONDS
        if not (is_after_backup and is_recent):
            advice = f"restore {LATEST}, or a time in these ranges:\n{describe(stanzas)}"
            raise Failure(f"{format_time(target)} is outside the archive; {advice}")
        if not has_waited:
            logging.info("waiting until %s is archived", format_time(target))
        has_waited = True
        time.sleep(2)


def show() -> None:
    """List the times that the archive can restore"""
    pgbackrest.configure()
    print(describe(require("")))
