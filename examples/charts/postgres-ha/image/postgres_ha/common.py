"""Paths, names and clients that all commands use."""

import contextlib
import datetime
import functools
import http.client
import json
import os
import pathlib
import socket
import urllib.request
from collections.abc import Iterator

import psycopg2
from psycopg2.extensions import cursor as Cursor

DATA = pathlib.Path("/data")
PGDATA = DATA / "postgres"
RUN = pathlib.Path("/run/postgresql")  # in memory

# The errors of a request to a server that is down or not ready.
UNAVAILABLE = (OSError, http.client.HTTPException)

# A prefix for programs that must not outlive a restore that is killed, because the next one uses the same directory.
UNTIL_PARENT_ENDS = [
    "env", "--default-signal=INT",  # a shell's background jobs ignore it
    "setpriv", "--pdeathsig", "INT",
    "sh", "-c", f'[ $PPID = {os.getpid()} ] && exec "$@"', "sh",  # the parent may have ended before that
]


class Failure(Exception):
    """An error whose text tells the user what to do."""


def secret(name: str) -> str:
    try:
        text = pathlib.Path("/run/secrets", name).read_text()
    except UnicodeDecodeError:
        raise Failure(f"the secret for {name} is not UTF-8 text: save its file in that encoding, and set it again") from None
    # Applications read the same secret, and get every byte of it.
    return text if name == "password" else text.rstrip("\r\n")


def write_private(path: pathlib.Path, content: str) -> None:
    """Replaces a file in one step, because other processes may be reading it."""
    new = path.with_name(path.name + ".new")
    new.touch(mode=0o600)
    new.write_text(content)
    new.rename(path)


def require_space(place: str, free: int, size: int) -> None:
    needed = size + size // 10
    if free < needed:
        raise Failure(f"{place} has {free >> 20} MB free, and needs {needed >> 20} MB: enlarge it first")


def parse_time(text: str) -> float:
    """A time without a zone is in UTC."""
    try:
        if ":" not in text:  # the shell may have split it after the date
            raise ValueError
        moment = datetime.datetime.fromisoformat(text.strip().removesuffix("UTC").strip())
    except ValueError:
        raise Failure(f'"{text}" is not a time: write one such as 2027-01-31T14:05:00Z or "2027-01-31 15:05:00+01", or latest') from None
    return moment.replace(tzinfo=moment.tzinfo or datetime.UTC).timestamp()


def format_time(seconds: float, precision: str = "seconds") -> str:
    return datetime.datetime.fromtimestamp(seconds, datetime.UTC).isoformat(timespec=precision).replace("+00:00", "Z")


def own_name() -> str:
    return socket.gethostname()


def ordinal(name: str) -> int:
    return int(name.rpartition("-")[2])


def name_of(number: int) -> str:
    return f"{own_name().rpartition('-')[0]}-{number}"


def address(name: str) -> str:
    return f"{name}.{os.environ['PEERS']}"


@functools.cache
def opener() -> urllib.request.OpenerDirector:
    """Building one reads all CA certificates. It ignores the proxy variables that Docker can add to every container."""
    return urllib.request.build_opener(urllib.request.ProxyHandler({}))


def request(url: str, body: object = None, headers: dict[str, str] | None = None, timeout: float = 3) -> bytes:
    """Returns the body of the response. A request with a body is a POST of JSON."""
    data = None if body is None else json.dumps(body).encode()
    with opener().open(urllib.request.Request(url, data, headers or {}), timeout=timeout) as response:
        content: bytes = response.read()
    return content


@contextlib.contextmanager
def cursor(host: str | None = None, password: str | None = None, options: str | None = None, name: str = "postgres") -> Iterator[Cursor]:
    """Connects as the superuser, and commits each statement."""
    connection = psycopg2.connect(
        dbname=name, user="postgres", connect_timeout=10, host=host, password=password, options=options,
    )
    with contextlib.closing(connection):
        connection.autocommit = True
        yield connection.cursor()


def select_value(database: Cursor, statement: str, *values: object) -> object:
    """Runs a query that returns one row of one column."""
    database.execute(statement, values)
    return database.fetchall()[0][0]
