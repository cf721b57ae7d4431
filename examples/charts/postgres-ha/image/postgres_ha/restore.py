"""Replaces live databases.

A private server first gets the earlier state. Its databases are copied to the primary under temporary names, and one transaction
then exchanges the names. An interruption at any step therefore leaves either all former databases or all restored ones.
"""

import concurrent.futures
import contextlib
import logging
import signal
import subprocess
import time
from typing import NamedTuple

from psycopg2 import sql

from . import archive, backup, recovery, settings, status
from .backup import dsn, run
from .common import Failure, cursor, require_space, select_value


class Loaded(NamedTuple):
    name: str
    temporary: str
    connection_limit: int


def select(available: list[str], wanted: list[str]) -> list[str]:
    for name in wanted:
        if name not in available:
            raise Failure(f"there is no database {name} to restore: choose among {', '.join(available)}")
    return [name for name in available if name in wanted or not wanted]


def check_subscriptions(names: list[str]) -> None:
    """Nobody could drop one in a closed database, and its publisher would keep WAL for it."""
    with cursor() as database:
        database.execute(
            "SELECT subname, datname FROM pg_subscription JOIN pg_database d ON d.oid = subdbid WHERE datname = ANY(%s)", [names],
        )
        for subscription, name in database.fetchall():
            advice = "name only other databases, or drop it and create it again after the restore"
            raise Failure(f"database {name} has the subscription {subscription}: {advice}")


def check_space(host: str, names: list[str]) -> None:
    """A full volume would stop the live database."""
    with cursor(host) as database:
        size = select_value(database, "SELECT sum(pg_database_size(datname))::bigint FROM pg_database WHERE datname = ANY(%s)", names)
    with cursor() as database:
        wal = select_value(database, "SELECT pg_size_bytes(current_setting('max_wal_size'))")
    assert isinstance(size, int) and isinstance(wal, int)
    for report in status.reports_with_primary():
        require_space(f"the volume of {report['name']}", report["free"], size + min(size, wal))


def load(host: str, name: str, temporary: str) -> Loaded:
    """Copies a database of the private server to the primary, where only superusers can connect to it."""
    with cursor(host) as database:
        limit = select_value(database, "SELECT datconnlimit FROM pg_database WHERE datname = %s", name)
        assert isinstance(limit, int)
        statements = "ALTER DATABASE {0} RENAME TO {1}; ALTER DATABASE {1} CONNECTION LIMIT 0"
        database.execute(sql.SQL(statements).format(sql.Identifier(name), sql.Identifier(temporary)))
    dump = ["pg_dump", "--create", "--no-tablespaces", "--no-subscriptions", "--dbname", dsn(host, temporary)]
    with subprocess.Popen(dump, stdout=subprocess.PIPE) as source:
        exit_status = subprocess.call(backup.PSQL, stdin=source.stdout)
    if exit_status != 0 or source.returncode != 0:
        advice = "from the archive, install a new release with restore.time, which needs no dump"
        raise Failure(f"cannot load a dump of {name}, for the reason above; to restore it {advice}")
    run("vacuumdb", "--analyze-only", "--quiet", "--dbname", dsn(None, temporary))
    return Loaded(name, temporary, limit)


def switch_over(databases: list[Loaded]) -> list[str]:
    """Exchanges the names in one transaction, and returns those that the replaced databases get."""
    with cursor() as database:
        database.execute("SELECT datname FROM pg_database")
        existing = {row[0] for row in database}
    statements = []
    formers = []
    for each in databases:
        former = f"{each.name.encode()[:39].decode(errors='ignore')}_before_{time.strftime('%Y%m%d_%H%M%S')}"
        template = "ALTER DATABASE {1} RENAME TO {0}; ALTER DATABASE {0} CONNECTION LIMIT {3};"
        if each.name in existing:
            template = "ALTER DATABASE {0} RENAME TO {2}; ALTER DATABASE {2} ALLOW_CONNECTIONS false;" + template
            formers.append(former)
        names = map(sql.Identifier, [each.name, each.temporary, former])
        statements.append(sql.SQL(template).format(*names, sql.Literal(each.connection_limit)))
    names_in_use = [name for each in databases for name in (each.name, each.temporary)]
    # A rename locks out new sessions, and waits a few seconds for the others to end.
    with cursor() as renaming, cursor() as database, concurrent.futures.ThreadPoolExecutor() as pool:
        renaming.execute("BEGIN; SET LOCAL lock_timeout = '10s'")
        renamed = pool.submit(renaming.execute, sql.Composed(statements))
        while concurrent.futures.wait([renamed], timeout=0.1).not_done:
            database.execute("SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE datname = ANY(%s)", [names_in_use])
        renamed.result()
        renaming.execute("COMMIT")
    return formers


def restore_in_place(host: str) -> None:
    """Patroni is connected to the database postgres, so it cannot be renamed."""
    file = backup.WORK / "postgres.dump"
    run("pg_dump", "--format", "custom", "--no-subscriptions", "--file", file, "--dbname", dsn(host))
    try:
        run("pg_restore", "--clean", "--if-exists", "--single-transaction", "--no-tablespaces", "--dbname", dsn(None), file)
    except subprocess.CalledProcessError:
        raise Failure("the database postgres is unchanged. If you need it, correct that error, and restore it alone by its name") from None


def replace(host: str, state: str, wanted: list[str]) -> None:
    names = select(backup.databases(host), wanted)
    check_space(host, names)
    backup.create_roles(None, run("pg_dumpall", "--roles-only", "--dbname", dsn(host), stdout=subprocess.PIPE))
    databases = []
    for number, name in enumerate(names):
        if name != "postgres":
            logging.info("loading database %s beside the live one", name)
            databases.append(load(host, name, f"{backup.LOADING_PREFIX}{int(time.time())}_{number}"))
    if databases:
        check_subscriptions(names)  # again, because loading can take hours
        logging.info("switching over")
        formers = switch_over(databases)
        for each in databases:
            logging.info("restored database %s from %s", each.name, state)
        for former in formers:
            logging.info('a replaced database is closed, and takes space until you run: DROP DATABASE "%s"', former.replace('"', '""'))
    if "postgres" in names:
        restore_in_place(host)
        logging.info("restored database postgres")


def earlier_state(when: str | None, source: str, wanted: list[str]) -> contextlib.AbstractContextManager[tuple[str, str]]:
    data = backup.WORK / "data"
    if when is None:
        if source:
            raise Failure("--from needs --time")
        files = backup.dumped()
        return backup.loaded(data, {name: files[name] for name in select(list(files), wanted)})
    settings.require_archive()
    return recovery.recovered(data, archive.choose(source, when), when)


def restore(databases: list[str], when: str | None, source: str) -> None:
    """Replace databases with their state at a time, or with the dump that was fetched"""
    for number in signal.SIGTERM, signal.SIGHUP:
        signal.signal(number, signal.default_int_handler)
    backup.configure_clients()
    with backup.exclusive():
        check_subscriptions(databases or backup.databases(None))
        earlier = earlier_state(when, source, databases)
        backup.remove_leftovers()
        backup.WORK.mkdir()
        try:
            with earlier as (host, state):
                replace(host, state, databases)
        except BaseException:
            logging.error('the restore has failed. Only databases that are reported as "restored" have changed')
            raise
        finally:
            with contextlib.suppress(Exception):  # the next dump or restore tries again
                backup.remove_leftovers()
