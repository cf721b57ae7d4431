"""The database and the uploaded files."""

import contextlib
import pathlib

import psycopg2
import psycopg2.extras

UPLOADS = pathlib.Path("/uploads")
PASSWORD_FILE = pathlib.Path("/run/secrets/db_password")


@contextlib.contextmanager
def transaction():
    connection = psycopg2.connect(host="db", user="postgres", password=PASSWORD_FILE.read_text(), connect_timeout=10)
    with contextlib.closing(connection), connection:
        yield connection.cursor(cursor_factory=psycopg2.extras.RealDictCursor)
