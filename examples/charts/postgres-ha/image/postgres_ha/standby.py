"""The repairs of a standby that Patroni does not make."""

import logging
import pathlib
import re
import time

import psycopg2

from . import patroni
from .common import cursor, own_name, secret, select_value

STUCK_SECONDS = 15


def replayed_file() -> str | None:
    """Returns the WAL file that recovery has reached. A server that is not yet consistent accepts no query for that."""
    for title in pathlib.Path("/proc").glob("[0-9]*/cmdline"):
        try:
            match = re.match(rb"postgres: .*\bstartup .*\b([0-9A-F]{24})\b", title.read_bytes())
        except OSError:
            continue  # the process has ended
        if match:
            return match[1].decode()
    return None


def has_primary_removed(file: str) -> bool:
    primary = next((member for member in patroni.members() if member["role"] == "leader" and member["state"] == "running"), None)
    if primary is None or primary["name"] == own_name():
        return False
    with cursor(host=primary["host"], password=secret("superuser-password")) as database:
        database.execute("SELECT FROM pg_stat_replication WHERE application_name = %s AND state <> 'startup'", [own_name()])
        if database.rowcount:
            return False
        # A file's name is its timeline, followed by its position.
        oldest = select_value(database, "SELECT min(substr(name, 9)) FROM pg_ls_waldir() WHERE name ~ '^[0-9A-F]{24}$'")
    return file[8:] < str(oldest)


class Progress:
    """Finds a standby that needs WAL which the primary has removed. It would wait for it for ever."""

    def __init__(self) -> None:
        self.file: str | None = None
        self.since = time.monotonic()

    def repair(self) -> None:
        file = replayed_file()
        if file is None or file != self.file:
            self.file = file
            self.since = time.monotonic()
        elif time.monotonic() - self.since >= STUCK_SECONDS and has_primary_removed(file):
            logging.warning("copying the database again, because the primary no longer has the WAL that this standby needs")
            self.file = None
            patroni.post("reinitialize", {"force": True}, timeout=30)  # which cancels the start that it waits for


def is_streaming() -> bool:
    with cursor() as database:
        return bool(select_value(database, "SELECT EXISTS (SELECT FROM pg_stat_wal_receiver WHERE status = 'streaming')"))


def copied_slots() -> int:
    """A copy is temporary, and ends with a promotion, until the slot's consumer has passed the position at which it was made."""
    try:
        with cursor() as database:
            database.execute("SELECT FROM pg_replication_slots WHERE synced AND NOT temporary AND invalidation_reason IS NULL")
            return database.rowcount
    except psycopg2.OperationalError:
        return 0


def drop_former_slots() -> None:
    """A former primary's logical slots would keep it from copying those of the new one, and would hold back its vacuum."""
    with cursor() as database:
        database.execute(
            "SELECT pg_drop_replication_slot(slot_name) FROM pg_replication_slots "
            "WHERE slot_type = 'logical' AND NOT synced AND NOT active AND pg_is_in_recovery()"
        )
