"""Writes, checks and restores the dump in the backup service's volume."""

import contextlib
import fcntl
import logging
import os
import pathlib
import re
import shutil
import subprocess
import tempfile
import time
import urllib.parse
from collections.abc import Iterator

from psycopg2 import sql
from psycopg2.extensions import make_dsn

from .common import Failure, cursor

VOLUME = pathlib.Path("/backup")
DUMP = VOLUME / "dump"
ROLES = "roles.sql"
PSQL = ["psql", "--no-psqlrc", "--quiet", "--output", os.devnull, "--set", "ON_ERROR_STOP=1"]


def run(*command: str | pathlib.Path, script: str | None = None, stdout: int | None = None) -> None:
    subprocess.run(command, check=True, input=script, stdout=stdout, text=True)


@contextlib.contextmanager
def exclusive() -> Iterator[None]:
    """Keeps a dump and a restore apart."""
    with open(pathlib.Path(tempfile.gettempdir(), "postgres-ha.lock"), "w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        yield


def dump() -> None:
    """Replace the dump with one of all roles and databases"""
    new = VOLUME / "incomplete"
    with exclusive():
        shutil.rmtree(new, ignore_errors=True)
        new.mkdir(mode=0o700)
        run("pg_dumpall", "--roles-only", "--file", new / ROLES)
        with cursor() as database:
            database.execute("SELECT datname FROM pg_database WHERE datallowconn AND datname <> 'template1'")
            names = [row[0] for row in database]
        for name in names:
            file = new / (urllib.parse.quote(name, safe="") + ".dump")
            # restic compresses, and finds what it has already stored only in data that is not compressed.
            run("pg_dump", "--format", "custom", "--compress", "none", "--file", file, "--dbname", make_dsn(dbname=name))
        shutil.rmtree(DUMP, ignore_errors=True)
        new.rename(DUMP)


def dumped() -> dict[str, pathlib.Path]:
    """Returns the file of each database."""
    files = {urllib.parse.unquote(file.stem): file for file in sorted(DUMP.glob("*.dump"))}
    if not files:
        raise Failure('there is no dump: run "shoal volume restore" or "shoal volume snapshot restore" for this volume first')
    return files


def restore_roles() -> None:
    """Creates the missing roles. Existing ones keep their passwords, which the release's secrets must match."""
    with cursor() as database:
        database.execute("SELECT quote_ident(rolname) FROM pg_roles")
        existing = {row[0] for row in database}
    script = []
    for line in (DUMP / ROLES).read_text().splitlines():
        statement = re.match(r"(?:CREATE ROLE (.+);$|ALTER ROLE (.+?) WITH )", line)
        if statement is None or (statement[1] or statement[2]) not in existing:
            script.append(line)
    run(*PSQL, "--single-transaction", "--file", "-", script="\n".join(script))


def load(file: pathlib.Path) -> None:
    """Creates a database from its dump. Until that is complete, only superusers can connect."""
    source = subprocess.Popen(["pg_restore", "--create", "--no-tablespaces", "--file", "-", file], stdout=subprocess.PIPE)
    limit = "0,/^CREATE DATABASE /{/^CREATE DATABASE /s/;$/ CONNECTION LIMIT = 0;/}"
    limited = subprocess.Popen(["sed", limit], stdin=source.stdout, stdout=subprocess.PIPE)
    assert source.stdout and limited.stdout
    source.stdout.close()
    with limited.stdout:
        status = subprocess.call(PSQL, stdin=limited.stdout)
    if any([status, limited.wait(), source.wait()]):
        raise Failure(f"cannot restore {file.name}")


def execute(statement: str, *names: str) -> None:
    with cursor() as database:
        database.execute(sql.SQL(statement).format(*map(sql.Identifier, names)))


def query(statement: str, *values: str) -> list[tuple[object, ...]]:
    with cursor() as database:
        database.execute(statement, values)
        return database.fetchall()


def replace(name: str, file: pathlib.Path) -> None:
    """Restores a database, and keeps the one that it replaces under another name."""
    former = f"{name.encode()[:39].decode(errors='ignore')}_before_{time.strftime('%Y%m%d_%H%M%S')}"
    exists = bool(query("SELECT FROM pg_database WHERE datname = %s", name))
    with contextlib.ExitStack() as undo:
        if exists:
            execute("ALTER DATABASE {} ALLOW_CONNECTIONS false", name)
            undo.callback(execute, "ALTER DATABASE {} ALLOW_CONNECTIONS true", name)
            query("SELECT pg_terminate_backend(pid, 10000) FROM pg_stat_activity WHERE datname = %s", name)
            execute("ALTER DATABASE {} RENAME TO {}", name, former)
            undo.callback(execute, "ALTER DATABASE {} RENAME TO {}", former, name)
        undo.callback(execute, "DROP DATABASE IF EXISTS {} WITH (FORCE)", name)
        load(file)
        undo.pop_all()
    if query("SELECT FROM pg_database WHERE datname = %s AND datconnlimit = 0", name):
        execute("ALTER DATABASE {} CONNECTION LIMIT -1", name)
    run("vacuumdb", "--analyze-only", "--quiet", "--dbname", make_dsn(dbname=name))
    logging.info("restored database %s", name)
    if exists:
        logging.info('the former one is closed, and takes space until you run: DROP DATABASE "%s"', former)


def restore_all(files: dict[str, pathlib.Path]) -> None:
    restore_roles()
    for name, file in files.items():
        if name == "postgres":  # Patroni is connected to it
            run("pg_restore", "--clean", "--if-exists", "--single-transaction", "--no-tablespaces", "--dbname", name, file)
        else:
            replace(name, file)


def restore(databases: list[str]) -> None:
    """Replace databases on the primary with those of the dump"""
    with exclusive():
        files = dumped()
        for name in databases:
            if name not in files:
                raise Failure(f"the dump has no database {name}: choose among {', '.join(files)}")
        restore_all({name: files[name] for name in databases or files})


def verify() -> None:
    """Restore the dump into a temporary server"""
    files = dumped()
    with tempfile.TemporaryDirectory() as directory:
        data = pathlib.Path(directory, "data")
        os.environ["PGHOST"] = directory
        run("initdb", "--no-sync", "--auth", "trust", "--username", "postgres", data, stdout=subprocess.DEVNULL)
        options = f"-k {directory} -h '' -c fsync=off -c max_locks_per_transaction=1024"
        run("pg_ctl", "start", "--silent", "--pgdata", data, "--log", data / "log", "--options", options)
        try:
            restore_all(files)
        finally:
            run("pg_ctl", "stop", "--silent", "--pgdata", data, "--mode", "immediate")
