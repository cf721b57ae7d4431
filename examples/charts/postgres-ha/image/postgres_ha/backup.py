"""Writes, checks and loads the dump in the backup service's volume."""

import contextlib
import fcntl
import logging
import os
import pathlib
import re
import shutil
import subprocess
import tempfile
import urllib.parse
from collections.abc import Iterator

from psycopg2 import sql
from psycopg2.extensions import make_dsn

from . import pgbackrest, recovery, settings
from .common import RUN, Failure, cursor, format_time, secret, write_private

VOLUME = pathlib.Path("/backup")
DUMP = VOLUME / "dump"
# What a restore is working on. It belongs in no backup.
WORK = VOLUME / "restoring"
LOADING_PREFIX = "postgres_ha_loading_"
ROLES = "roles.sql"
PSQL = ["psql", "--no-psqlrc", "--quiet", "--output", os.devnull, "--set", "ON_ERROR_STOP=1"]


def run(*command: str | pathlib.Path, script: str | None = None, stdout: int | None = None) -> str:
    return subprocess.run(command, check=True, input=script, stdout=stdout, text=True).stdout


def dsn(host: str | None, name: str = "postgres") -> str:
    """The default host is the live primary."""
    connection: str = make_dsn(host=host, dbname=name)
    return connection


def configure_clients() -> None:
    password = re.sub(r"([:\\])", r"\\\1", secret("superuser-password"))
    write_private(RUN / "pgpass", f"*:*:*:postgres:{password}\n")
    if settings.has_archive():
        pgbackrest.configure()


def idle() -> None:
    """Configure the clients of the backup service, and wait"""
    configure_clients()
    os.execvp("sleep", ["sleep", "infinity"])


@contextlib.contextmanager
def exclusive() -> Iterator[None]:
    """Keeps dumps and restores apart, also those of "shoal run" in other containers."""
    lock = os.open(VOLUME, os.O_RDONLY)
    os.set_inheritable(lock, True)  # pgBackRest and PostgreSQL still write for a moment after a restore is killed
    try:
        try:
            fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
        except BlockingIOError:
            logging.info("waiting for another dump or restore")
            fcntl.flock(lock, fcntl.LOCK_EX)
        yield
    finally:
        os.close(lock)


def remove_leftovers() -> None:
    """Removes what an interrupted restore has left."""
    shutil.rmtree(WORK, ignore_errors=True)
    with cursor() as database:
        database.execute("SELECT datname FROM pg_database WHERE starts_with(datname, %s)", [LOADING_PREFIX])
        for name, in database.fetchall():
            database.execute(sql.SQL("DROP DATABASE {} WITH (FORCE)").format(sql.Identifier(name)))


def databases(host: str | None) -> list[str]:
    with cursor(host) as database:
        database.execute(
            "SELECT datname FROM pg_database WHERE datallowconn AND datconnlimit <> -2 AND datname <> 'template1' "
            "AND NOT starts_with(datname, %s) ORDER BY datname",
            [LOADING_PREFIX],
        )
        return [row[0] for row in database]


def refuse_half_loaded() -> None:
    """Chart 1.0.0 loads under the final name, with a connection limit of 0, after it has closed and renamed the database."""
    with cursor() as database:
        database.execute(
            "SELECT quote_ident(new.datname), quote_ident(old.datname) FROM pg_database new, pg_database old "
            "WHERE new.datconnlimit = 0 AND NOT old.datallowconn AND starts_with(old.datname, new.datname || '_before_') ORDER BY 2 DESC"
        )
        for new, old in database.fetchall():
            raise Failure(
                f"a restore has left {new} half loaded. To return to the former database, run: "
                f"DROP DATABASE {new}; ALTER DATABASE {old} RENAME TO {new}; ALTER DATABASE {new} ALLOW_CONNECTIONS true;"
            )


def dump() -> None:
    """Replace the dump with one of all roles and databases"""
    new = VOLUME / "incomplete"
    with exclusive():
        remove_leftovers()
        refuse_half_loaded()
        shutil.rmtree(new, ignore_errors=True)
        new.mkdir(mode=0o700)
        run("pg_dumpall", "--roles-only", "--file", new / ROLES)
        for name in databases(None):
            file = new / (urllib.parse.quote(name, safe="") + ".dump")
            # restic compresses, and finds what it has already stored only in data that is not compressed.
            run("pg_dump", "--format", "custom", "--compress", "none", "--file", file, "--dbname", dsn(None, name))
        shutil.rmtree(DUMP, ignore_errors=True)
        new.rename(DUMP)


def discard() -> None:
    """Remove the dump once it is stored, so that a restore loads only one that was fetched for it"""
    with exclusive():
        shutil.rmtree(DUMP, ignore_errors=True)


def dumped() -> dict[str, pathlib.Path]:
    """Returns the file of each database."""
    files = {urllib.parse.unquote(file.stem): file for file in sorted(DUMP.glob("*.dump"))}
    if not files:
        raise Failure(
            'no dump has been fetched since the last backup: run "shoal volume restore" or "shoal volume snapshot restore" '
            "for this volume first, or give --time to restore from the archive"
        )
    return files


def create_roles(host: str | None, script: str) -> None:
    """Creates the missing roles. Existing ones keep their passwords, which the release's secrets must match."""
    with cursor(host) as database:
        database.execute("SELECT quote_ident(rolname) FROM pg_roles")
        existing = {row[0] for row in database}
    lines = []
    for line in script.splitlines():
        statement = re.match(r"(?:CREATE ROLE (.+);$|ALTER ROLE (.+?) WITH )", line)
        if statement is None or (statement[1] or statement[2]) not in existing:
            lines.append(line)
    run(*PSQL, "--single-transaction", "--file", "-", "--dbname", dsn(host), script="\n".join(lines))


@contextlib.contextmanager
def loaded(data: pathlib.Path, files: dict[str, pathlib.Path]) -> Iterator[tuple[str, str]]:
    """Loads dumps into a private server. Yields its socket's directory, and a description of the dump."""
    run("initdb", "--no-sync", "--auth", "trust", "--username", "postgres", data, stdout=subprocess.DEVNULL)
    # The live servers may preload libraries that the databases need.
    libraries = os.environ.get("PRELOAD", "")
    with recovery.private_server(data, fsync="off", max_locks_per_transaction="1024", shared_preload_libraries=libraries) as host:
        create_roles(host, (DUMP / ROLES).read_text())
        for name, file in files.items():
            create = [] if name == "postgres" else ["--create"]
            run("pg_restore", "--exit-on-error", "--no-tablespaces", "--no-subscriptions", *create,
                "--dbname", dsn(host), file)
        yield host, f"the dump of {format_time((DUMP / ROLES).stat().st_mtime)}"


def verify() -> None:
    """Load the dump into a temporary server"""
    with tempfile.TemporaryDirectory() as directory, loaded(pathlib.Path(directory, "data"), dumped()):
        pass
