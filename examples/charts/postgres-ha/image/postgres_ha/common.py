"""Paths, names and clients that all commands use."""

import contextlib
import http.client
import json
import os
import pathlib
import socket
import urllib.request

import psycopg2

DATA = pathlib.Path("/data")
RUN = pathlib.Path("/run/postgresql")  # in memory

# The errors of a request to a server that is down or not ready.
UNAVAILABLE = (OSError, http.client.HTTPException)


class Failure(Exception):
    """An error whose text tells the user what to do."""


def secret(name):
    return pathlib.Path("/run/secrets", name).read_text()


def own_name():
    return socket.gethostname()


def ordinal(name):
    return int(name.rpartition("-")[2])


def name_of(number):
    return f"{own_name().rpartition('-')[0]}-{number}"


def address(name):
    return f"{name}.{os.environ['PEERS']}"


def request(url, body=None, headers=None, timeout=3):
    """Returns the body of the response. A request with a body is a POST of JSON."""
    data = None if body is None else json.dumps(body).encode()
    # Docker can add proxy variables to every container.
    opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    with opener.open(urllib.request.Request(url, data, headers or {}), timeout=timeout) as response:
        return response.read()


@contextlib.contextmanager
def cursor(dbname="postgres", **parameters):
    """Connects as the superuser, and commits each statement."""
    connection = psycopg2.connect(dbname=dbname, user="postgres", connect_timeout=10, **parameters)
    with contextlib.closing(connection):
        connection.autocommit = True
        yield connection.cursor()
