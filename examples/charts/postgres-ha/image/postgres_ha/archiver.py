"""Keeps the archive of a server's database current: closes WAL files, takes base backups and says what fails."""

import datetime
import logging
import shutil
import sys
import threading
import time

import psycopg2

from . import archive, patroni, pgbackrest, recovery, settings
from .common import PGDATA, RUN, Failure, cursor, format_time, select_value, write_private

SWITCH_SECONDS = 40  # with the loop's period and the upload, less than a minute
IDLE_SWITCH_SECONDS = 15 * 60
CHECK_SECONDS = 15 * 60
RETRY_SECONDS = 30
MAX_BACKLOG_SECONDS = 90
WAL_FILE_BYTES = 16 << 20
MAX_BACKUP_SECONDS = 12 * 60 * 60
GAP_REPORT_SECONDS = 10 * 60  # several runs of the check; a new failure sends no notification meanwhile
DAY = 24 * 60 * 60
# pgbackrest-archive-wal writes these.
UPLOAD_ERROR = RUN / "archive-error"
DROPPED = RUN / "archive-dropped"
STANDBY_SIGNAL = PGDATA / "standby.signal"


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
    # ALTER SYSTEM can turn archiving off without leaving a backlog. A base backup then fails with the reason.
    is_receiving_wal = now - max(stanza.wal.values(), default=0) < IDLE_SWITCH_SECONDS + archive.ARCHIVE_SECONDS
    if is_current and is_receiving_wal and not stanza.has_gap():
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


def nears_limit(files: int) -> bool:
    """Reports whether a primary's backlog is half of that at which pgbackrest-archive-wal drops WAL."""
    if files <= 4 or STANDBY_SIGNAL.exists():  # a standby holds each file back for some seconds
        return False
    volume = shutil.disk_usage(PGDATA)
    return 2 * files * WAL_FILE_BYTES > min(volume.total // 4, volume.free)


class Archiver:
    def __init__(self) -> None:
        self.stanza = ""
        self.settings_error = ""
        self.backup_error = ""
        self.gap: archive.Span | None = None
        self.next_check = 0.0
        self.check_period = RETRY_SECONDS  # short at first, because a gap shows only once newer WAL is archived
        self.step_started_at = time.monotonic()
        self.switch_error = ""
        self.current_at = time.monotonic()  # when no commit was waiting for the end of its WAL file
        self.switched_at = 0.0
        self.snapshot: object = None  # which transactions had ended at the last switch
        self.was_changed = True

    def configure(self) -> None:
        """A malformed secret must not stop the database."""
        try:
            pgbackrest.configure()
        except Failure as error:
            logging.warning("nothing can be archived: %s", error)
            self.settings_error = str(error)

    def start(self) -> None:
        threading.Thread(target=self.run, daemon=True).start()

    def run(self) -> None:
        while True:
            self.step_started_at = time.monotonic()
            try:
                self.step()
            except Exception as error:  # without this thread, backups would stop unnoticed
                logging.warning("base backup: %s", error)
                self.backup_error = str(error)
                self.next_check = time.monotonic() + RETRY_SECONDS
            time.sleep(1)

    def step(self) -> None:
        is_primary = patroni.passes("primary")
        if not is_primary:
            self.current_at = time.monotonic()
        if not patroni.has_database():
            return
        name = stanza_name()
        if name != self.stanza:
            write_private(RUN / "stanza", name)
            self.stanza = name
        if DROPPED.exists():
            self.next_check = min(self.next_check, time.monotonic() + RETRY_SECONDS)
        is_due = time.monotonic() >= self.next_check and not self.settings_error
        if STANDBY_SIGNAL.exists():  # a request to Patroni can also fail on the primary
            self.backup_error = ""
            self.gap = None
            DROPPED.unlink(missing_ok=True)
            self.next_check = 0
            self.check_period = RETRY_SECONDS
        elif is_primary and is_due and recovery.is_promoted():  # Patroni reports a primary as soon as it holds the lock
            self.back_up()
            self.backup_error = ""
            self.next_check = time.monotonic() + self.check_period
            self.check_period = min(2 * self.check_period, CHECK_SECONDS)

    def back_up(self) -> None:
        source = f"{settings.load()['archive']['name']}/{self.stanza}"
        stanzas = archive.read(source)
        if kind := due_backup(stanzas, time.time()):
            logging.info("starting a %s base backup to %s", kind, source)
            with cursor(options="-c statement_timeout=0") as database:
                database.execute("CHECKPOINT")  # pgBackRest refuses a promoted server until its first
            pgbackrest.run(f"--stanza={self.stanza}", "stanza-create")
            pgbackrest.run(f"--stanza={self.stanza}", "backup", f"--type={kind}")
            logging.info("finished the base backup")
            self.was_changed = True
            stanzas = archive.require(source)
        self.gap = stanzas[0].last_gap()
        if kind or not backlog():
            DROPPED.unlink(missing_ok=True)

    def keep_current(self) -> None:
        try:
            self.switch_wal()
        except psycopg2.Error as error:
            self.switch_error = str(error).strip()
        else:
            self.switch_error = ""
            self.current_at = time.monotonic()

    def switch_wal(self) -> None:
        """Ends the primary's WAL file with a commit, because recovery reaches a time only if a later commit is archived.

        Unlike archive_timeout, this adds no files to a backlog.
        """
        age = time.monotonic() - self.switched_at
        if age < SWITCH_SECONDS:
            return
        if backlog():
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
        if not self.stanza:  # there is no database yet
            return ""
        return self.settings_error or self.wal_problem() or self.backup_problem()

    def wal_problem(self) -> str:
        waiting = backlog()
        age = time.time() - min(waiting, default=time.time())
        if DROPPED.exists():
            return f"WAL was dropped to keep the volume from filling, so the newest times cannot be restored: {upload_error()}"
        if age > MAX_BACKLOG_SECONDS:
            return f"{len(waiting)} WAL files have waited up to {duration(age)} for the archive: {upload_error()}"
        if nears_limit(len(waiting)):
            size = len(waiting) * WAL_FILE_BYTES >> 20
            return f"{size} MB of WAL wait for the archive, and may soon be dropped; raise storage.size: {upload_error()}"
        delay = time.monotonic() - self.current_at
        if delay > MAX_BACKLOG_SECONDS:
            return f"the commits of the last {duration(delay)} may not be archived: {self.switch_error or 'the server does not respond'}"
        return ""

    def backup_problem(self) -> str:
        if self.backup_error:
            return f"no base backup can be taken: {self.backup_error}"
        running = time.monotonic() - self.step_started_at
        if running > MAX_BACKUP_SECONDS:
            return f"a base backup has been running for {duration(running)}: check the archive, or raise process-max in archive.options"
        gap = self.gap
        if gap and time.time() - gap["stop"] < GAP_REPORT_SECONDS:
            period = f"from {format_time(gap['start'])} to {format_time(gap['stop'])}"
            return f"the archive works again, but lacks the WAL to restore the times {period}. This is reported for ten minutes"
        return ""


def upload_error() -> str:
    try:
        return UPLOAD_ERROR.read_text(errors="replace").strip()
    except FileNotFoundError:
        return "the archive does not respond, or is slower than the writes"


def duration(seconds: float) -> datetime.timedelta:
    return datetime.timedelta(seconds=int(seconds))
