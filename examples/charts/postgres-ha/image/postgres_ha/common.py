"""Paths, names and clients that all commands use."""

import contextlib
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
RUN = pathlib.Path("/run/postgresql")  # in memory

# The errors of a request to a server that is down or not ready.
UNAVAILABLE = (OSError, http.client.HTTPException)


class Failure(Exception):
    """An error whose text tells the user what to do."""


def secret(name: str) -> str:
    return pathlib.Path("/run/secrets", name).read_text()


def own_name() -> str:
    return socket.gethostname()


def ordinal(name: str) -> int:
    return int(name.rpartition("-")[2])


def name_of(number: int) -> str:
    return f"{own_name().rpartition('-')[0]}-{number}"


def address(name: str) -> str:
    return f"{name}.{os.environ['PEERS']}"


def request(url: str, body: object = None, headers: dict[str, str] | None = None, timeout: float = 3) -> bytes:
    """Returns the body of the response. A request with a body is a POST of JSON."""
    data = None if body is None else json.dumps(body).encode()
    # Docker can add proxy variables to every container.
    opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    with opener.open(urllib.request.Request(url, data, headers or {}), timeout=timeout) as response:
        content: bytes = response.read()
    return content


@contextlib.contextmanager
def cursor(host: str | None = None, password: str | None = None, options: str | None = None) -> Iterator[Cursor]:
    """Connects as the superuser, and commits each statement."""
    connection = psycopg2.connect(
        dbname="postgres", user="postgres", connect_timeout=10, host=host, password=password, options=options,
    )
    with contextlib.closing(connection):
        connection.autocommit = True
        yield connection.cursor()


def select_value(database: Cursor, statement: str, *values: object) -> object:
    """Runs a query that returns one row of one column."""
    database.execute(statement, values)
    return database.fetchall()[0][0]
