"""Recovers the archive in a private server, which no client reaches and which writes to no archive."""

import contextlib
import json
import logging
import os
import pathlib
import re
import shlex
import shutil
import signal
import subprocess
import tempfile
import textwrap
import time
from collections.abc import Iterable, Iterator
from typing import NamedTuple, TypedDict

import psycopg2

from . import archive, pgbackrest, settings
from .common import DATA, PGDATA, UNTIL_PARENT_ENDS, Failure, cursor, format_time, parse_time, require_space, select_value

# In the data directory, so that standbys get it with their copy.
ORIGIN = "postgres-ha-origin.json"


class Origin(TypedDict):
    """How a database came from the archive."""

    created: int
    request: settings.Restore
    result: str


class MissingTablespace(Failure):
    """Recovery has stopped at a CREATE TABLESPACE."""

    def __init__(self, message: str, oid: str, location: str) -> None:
        super().__init__(message)
        self.oid = oid
        self.location = pathlib.Path(location)


def origin() -> Origin | None:
    file = PGDATA / ORIGIN
    return json.loads(file.read_text()) if file.exists() else None


def is_promoted(host: str | None = None) -> bool:
    try:
        with cursor(host) as database:
            return not select_value(database, "SELECT pg_is_in_recovery()")
    except psycopg2.OperationalError:
        return False


def failure_in(log: Iterable[str]) -> Failure:
    lines = [line for line in log if "not accepting connections" not in line and "Hot standby mode" not in line]
    message = "PostgreSQL has stopped:\n" + "".join(lines[-12:]).rstrip()
    if record := re.search(r'Tablespace/CREATE: (\d+) "(/.*)"', message):  # in the form of pg_waldump, which is not translated
        return MissingTablespace(message, record[1], record[2])
    return Failure(message)


@contextlib.contextmanager
def private_server(data: pathlib.Path, **parameters: str) -> Iterator[str]:
    """Yields the directory of the server's socket once it accepts writes."""
    # Until a new database has a standby, Patroni 4.0 writes a value with which PostgreSQL does not start, whatever the options say.
    with open(data / "postgresql.conf", "a") as file:
        file.write("synchronous_standby_names = ''\n")
    with tempfile.TemporaryDirectory() as host, open(pathlib.Path(host, "log"), "a+", errors="replace") as log:
        pathlib.Path(host, "hba").write_text("local all all trust\n")
        parameters = {
            "listen_addresses": "", "unix_socket_directories": host, "hba_file": f"{host}/hba", "ident_file": os.devnull,
            "archive_mode": "off", "synchronous_standby_names": "", "logging_collector": "off", "shared_buffers": "128MB",
            "statement_timeout": "0", "default_transaction_read_only": "off", "log_error_verbosity": "default",
            # A hot standby would pause where the origin has raised one of its limits.
            "hot_standby": "off",
            # Subscriptions would take changes from their publishers that the origin has not received.
            "max_logical_replication_workers": "0",
            **parameters,
        }
        options = [f"--{name}={value}" for name, value in parameters.items()]
        process = subprocess.Popen([*UNTIL_PARENT_ENDS, "postgres", "-D", data, *options], stdout=log, stderr=log, close_fds=False)
        try:
            while not is_promoted(host):
                if process.poll() is not None:
                    log.seek(0)
                    raise failure_in(log)
                time.sleep(0.5)
            yield host
        finally:
            process.send_signal(signal.SIGINT)
            process.wait()


def tablespaces_of(data: pathlib.Path) -> pathlib.Path:
    return data.with_name("restored-tablespaces")  # pgBackRest refuses a place in the data directory


@contextlib.contextmanager
def recovering_server(data: pathlib.Path, **parameters: str) -> Iterator[str]:
    """Is private_server for WAL that may create tablespaces. Their directories exist only on the origin, so links stand in for them."""
    links: dict[pathlib.Path, pathlib.Path] = {}
    with contextlib.ExitStack() as stack:
        stack.callback(remove_links, data, links)
        while True:
            try:
                host = stack.enter_context(private_server(data, **parameters))
                break
            except MissingTablespace as missing:
                if missing.location in links:
                    raise
                directory = tablespaces_of(data) / f"created-{missing.oid}"
                directory.mkdir(mode=0o700, parents=True, exist_ok=True)
                missing.location.parent.mkdir(parents=True, exist_ok=True)
                if missing.location.is_symlink():  # from a restore that was killed
                    missing.location.unlink()
                missing.location.symlink_to(directory)
                links[missing.location] = directory
        yield host


def remove_links(data: pathlib.Path, links: dict[pathlib.Path, pathlib.Path]) -> None:
    """pgBackRest does not back up a tablespace whose link leads to another link."""
    for tablespace in (data / "pg_tblspc").iterdir():
        if tablespace.is_symlink() and (directory := links.get(tablespace.readlink())):
            tablespace.unlink()
            tablespace.symlink_to(directory)
    for link in links:
        link.unlink()


class Replayed(NamedTuple):
    last_commit: float | None
    is_dropping_database: bool


def stanza_options(data: pathlib.Path, chosen: archive.Range) -> list[str]:
    return [*chosen.stanza.options(), f"--pg1-path={data}"]


def fetch_backup(data: pathlib.Path, chosen: archive.Range) -> None:
    tablespaces = tablespaces_of(data)
    for directory in data, tablespaces:
        shutil.rmtree(directory, ignore_errors=True)
    require_space(f"the volume at {data.parent}", shutil.disk_usage(data.parent).free, chosen.backup["info"]["size"])
    logging.info("fetching the base backup of %s, and the WAL after it", format_time(chosen.start))
    data.mkdir(mode=0o700)
    options = [f"--set={chosen.backup['label']}", "--type=none", f"--tablespace-map-all={tablespaces}"]
    pgbackrest.run(*stanza_options(data, chosen), "restore", *options)
    (data / "recovery.signal").touch()


def replay(data: pathlib.Path, chosen: archive.Range, target: str = "recovery_target_time = ''") -> Replayed:
    # PostgreSQL refuses a target that precedes the empty ones in Patroni's file, as an option would. Patroni rewrites the file.
    with open(data / "postgresql.conf", "a") as file:
        file.write(target + "\n")
    fetch = shlex.join(["pgbackrest", *stanza_options(data, chosen), "archive-get"]).replace("%", "%%")
    parameters = {
        # PostgreSQL takes any exit status up to 125 for the end of the archive, but only 1 means that.
        "restore_command": fetch + " %f %p || exit $(($? == 1 ? 1 : 255))",
        "recovery_target_action": "promote",
        "recovery_target_timeline": chosen.target_timeline(),
        "wal_keep_size": "64MB",  # for position_of
    }
    with recovering_server(data, **parameters) as host, cursor(host) as database:
        database.execute(
            "SELECT extract(epoch FROM pg_last_xact_replay_timestamp())::float8, EXISTS (SELECT FROM pg_database WHERE datconnlimit = -2)"
        )
        return Replayed(*database.fetchall()[0])


def position_of(data: pathlib.Path, commit: float) -> str:
    """Finds a commit in the WAL that was replayed last."""
    moment = format_time(commit, "microseconds").replace("T", " ").removesuffix("Z")
    for file in sorted((data / "pg_wal").glob("?" * 24), reverse=True):
        dump = subprocess.run(["pg_waldump", "--rmgr", "Transaction", file], capture_output=True, env={**os.environ, "TZ": "UTC"})
        if match := re.search(rf"lsn: (\S+), .* {moment} UTC", dump.stdout.decode(errors="replace")):
            return match[1]
    raise Failure(f"a DROP DATABASE follows that time too closely: restore a time before {format_time(commit, 'milliseconds')}")


def parse_position(lsn: str) -> list[int]:
    return [int(half, 16) for half in lsn.split("/")]


def replay_until(data: pathlib.Path, chosen: archive.Range, moment: float) -> float | None:
    """Returns the time of the last commit."""
    try:
        replayed = replay(data, chosen, f"recovery_target_time = '{format_time(moment, 'microseconds').replace('Z', '+00')}'")
    except Failure as error:
        # PostgreSQL also fails if no commit follows the time, as at the end of a database that has stopped.
        if time.time() - max(chosen.stanza.wal.values()) < archive.ARCHIVE_SECONDS:
            raise Failure(f"{error}\nThe archive may still be catching up: try again in two minutes") from None
        replayed = replay(data, chosen)
        if (replayed.last_commit or 0) > moment:
            raise
    if not replayed.is_dropping_database:
        return replayed.last_commit
    # Recovery stops just before the next commit, and a DROP DATABASE deletes the files before its own.
    logging.info("a DROP DATABASE follows that time: starting again, to stop before it")
    target = "recovery_target = 'immediate'"
    if replayed.last_commit:
        position = position_of(data, replayed.last_commit)
        is_after_backup = parse_position(position) >= parse_position(chosen.backup["lsn"]["stop"])
        if is_after_backup:
            target = f"recovery_target_lsn = '{position}'"
    fetch_backup(data, chosen)
    replay(data, chosen, target)  # PostgreSQL does not note the time of the commit at which it stops
    return replayed.last_commit


def unlogged_tables(host: str) -> list[str]:
    """Their rows are not in the WAL, so recovery empties them."""
    with cursor(host) as server:
        server.execute("SELECT datname FROM pg_database WHERE datallowconn AND datconnlimit <> -2 ORDER BY 1")
        names = [row[0] for row in server]
    tables = []
    for name in names:
        with cursor(host, name=name) as database:
            database.execute("SELECT oid::regclass::text FROM pg_class WHERE relpersistence = 'u' AND relkind = 'r' ORDER BY 1")
            tables += [f"{row[0]} in {name}" for row in database]
    return tables


@contextlib.contextmanager
def recovered(data: pathlib.Path, chosen: archive.Range, when: str) -> Iterator[tuple[str, str]]:
    """Yields the socket's directory, and a description of the state that was reached."""
    fetch_backup(data, chosen)
    if when == archive.LATEST:
        last_commit = replay(data, chosen).last_commit
    else:
        last_commit = replay_until(data, chosen, parse_time(when))
    with private_server(data) as host:
        state = f"{chosen.stanza} as of its commit at {format_time(last_commit or chosen.start, 'milliseconds')}"
        if tables := unlogged_tables(host):
            state += f"; the archive has no rows of unlogged tables, so these are empty: {textwrap.shorten(', '.join(tables), 300)}"
        yield host, state


def create_database() -> bool:
    """Fills the empty data directory from the archive, and reports whether there was anything to restore."""
    request = settings.load()["restore"]
    own = [stanza for stanza in archive.read() if stanza.release_id() == settings.load()["id"]]
    if own:  # this release has lost all its volumes
        when = archive.LATEST
        chosen = archive.choose_latest(own)
    elif request["time"]:
        when = request["time"]
        chosen = archive.choose(request["source"], when)
    else:
        return False
    incomplete = DATA / "restoring"
    with recovered(incomplete, chosen, when) as (host, result):
        with cursor(host) as database:
            database.execute("UPDATE pg_subscription SET subenabled = false")
    (incomplete / ORIGIN).write_text(json.dumps(Origin(created=int(time.time()), request=request, result=result)))
    subprocess.run(["sync", "--file-system", incomplete], check=True)
    incomplete.rename(PGDATA)
    logging.info("restored %s", result)
    return True
