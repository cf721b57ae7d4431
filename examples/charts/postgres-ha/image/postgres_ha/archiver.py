"""Keeps the archive of a server's database current: closes WAL files, takes base backups and says what fails."""

import datetime
import logging
import sys
import threading
import time

import psycopg2

from . import archive, patroni, pgbackrest, recovery, settings
from .common import PGDATA, RUN, cursor, select_value, write_private

SWITCH_SECONDS = 40  # with the loop's period and the upload, less than a minute
IDLE_SWITCH_SECONDS = 15 * 60
CHECK_SECONDS = 15 * 60
RETRY_SECONDS = 30
MAX_BACKLOG_SECONDS = 90
DAY = 24 * 60 * 60


def stanza_name() -> str:
    """All servers derive the same name from their data."""
    if origin := recovery.origin():
        created = origin["created"]
    else:
        identifier = int.from_bytes((PGDATA / "global" / "pg_control").read_bytes()[:8], sys.byteorder)
        created = identifier >> 32  # when initdb ran
    return time.strftime("%Y%m%d-%H%M%S-", time.gmtime(created)) + settings.load()["id"]


def due_backup(stanzas: list[archive.Stanza], now: float) -> str | None:
    """Returns the type of the base backup to take."""
    if not stanzas:
        return "full"
    stanza = stanzas[0]
    values = settings.load()["archive"]
    scheduled = now - (now - values["hour"] * 3600) % DAY
    is_current = stanza.backups[-1]["timestamp"]["start"] >= scheduled
    if is_current and not stanza.has_gap():
        return None
    last_full = max(backup["timestamp"]["start"] for backup in stanza.backups if backup["type"] == "full")
    full_days = min(7, values["keepDays"])
    return "full" if last_full < scheduled - (full_days - 1) * DAY else "diff"


def backlog() -> list[float]:
    """Returns since when each WAL file has waited for the archive."""
    times = []
    for marker in (PGDATA / "pg_wal" / "archive_status").glob("*.ready"):
        try:
            times.append(marker.stat().st_mtime)
        except FileNotFoundError:
            continue  # archived meanwhile
    return times


class Archiver:
    def __init__(self) -> None:
        self.backup_error = ""
        self.next_check = 0.0
        self.switched_at = 0.0
        self.snapshot: object = None  # which transactions had ended at the last switch
        self.was_changed = True

    def start(self) -> None:
        threading.Thread(target=self.run, daemon=True).start()

    def run(self) -> None:
        while True:
            try:
                self.step()
            except Exception as error:  # without this thread, backups would stop unnoticed
                logging.warning("base backup: %s", error)
                self.backup_error = str(error)
                self.next_check = time.monotonic() + RETRY_SECONDS
            time.sleep(1)

    def step(self) -> None:
        if not patroni.has_database():
            return
        name = stanza_name()
        write_private(RUN / "stanza", name)
        if not patroni.passes("primary") or is_in_recovery():
            self.backup_error = ""
            self.next_check = 0
        elif time.monotonic() >= self.next_check:
            self.back_up(name)
            self.backup_error = ""
            self.next_check = time.monotonic() + CHECK_SECONDS

    def back_up(self, name: str) -> None:
        source = f"{settings.load()['archive']['name']}/{name}"
        kind = due_backup(archive.read(source), time.time())
        if kind is None:
            return
        logging.info("starting a %s base backup to %s", kind, source)
        pgbackrest.run(f"--stanza={name}", "stanza-create")
        pgbackrest.run(f"--stanza={name}", "backup", f"--type={kind}")
        logging.info("finished the base backup")
        self.was_changed = True

    def switch_wal(self) -> None:
        """Ends the primary's WAL file with a commit, because recovery reaches a time only if a later commit is archived.

        Unlike archive_timeout, this adds no files to a backlog.
        """
        age = time.monotonic() - self.switched_at
        if age < SWITCH_SECONDS:
            return
        if backlog():
            self.next_check = min(self.next_check, time.monotonic() + 4 * RETRY_SECONDS)  # to find a gap soon
            return
        with cursor(options="-c synchronous_commit=local") as database:
            is_changed = select_value(database, "SELECT pg_current_snapshot()::text") != self.snapshot
            # One more file follows the last change, so that the archive ends clearly after it.
            if not (is_changed or self.was_changed or age > IDLE_SWITCH_SECONDS):
                return
            database.execute("SELECT pg_current_xact_id()")
            self.snapshot = select_value(database, "SELECT pg_current_snapshot()::text")
            database.execute("SELECT pg_switch_wal()")
        self.was_changed = is_changed
        self.switched_at = time.monotonic()

    def problem(self) -> str:
        waiting = backlog()
        age = time.time() - min(waiting, default=time.time())
        error = RUN / "archive-error"
        if age > MAX_BACKLOG_SECONDS:
            reason = error.read_text().strip() if error.exists() else "the archive is slower than the writes"
            return f"{len(waiting)} WAL files have waited up to {datetime.timedelta(seconds=int(age))} for the archive: {reason}"
        if self.backup_error:
            return f"no base backup can be taken: {self.backup_error}"
        return ""


def is_in_recovery() -> bool:
    """Patroni reports a primary as soon as it holds the lock."""
    try:
        with cursor() as database:
            return bool(select_value(database, "SELECT pg_is_in_recovery()"))
    except psycopg2.OperationalError:
        return True
