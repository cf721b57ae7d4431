"""The database and the uploaded files."""

import contextlib
import os
import pathlib

import psycopg2
import psycopg2.extras

UPLOADS = pathlib.Path("/uploads")


@contextlib.contextmanager
def transaction():
    connection = psycopg2.connect(host="db", user="postgres", password=os.environ["POSTGRES_PASSWORD"], connect_timeout=10)
    with contextlib.closing(connection), connection:
        yield connection.cursor(cursor_factory=psycopg2.extras.RealDictCursor)
