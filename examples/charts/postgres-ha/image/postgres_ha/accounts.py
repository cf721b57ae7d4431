"""The roles and the database that the chart defines.

A server that starts publishes its passwords in etcd, and the primary applies them. An update begins with a standby, which could
otherwise not log in with a new password.
"""

import base64
import hashlib
import hmac
import json
import os
import unicodedata

from psycopg2 import sql

from . import etcd, settings
from .common import cursor, secret, select_value

KEY = "/postgres-ha/passwords"
SYSTEM_ROLES = {"postgres": "superuser-password", "replicator": "replication-password"}
# This role cannot log in. Its password is the one that the chart last gave to the application's role.
RECORD = "postgres_ha_last_password"
ITERATIONS = 4096
NO_LOGGING = "-c log_statement=none -c log_min_duration_statement=-1 -c log_min_duration_sample=-1 -c log_min_error_statement=panic"


def verifier(role: str, password: str) -> str:
    """Returns what PostgreSQL stores for a password (RFC 5803). The salt is fixed, so that equal passwords are recognized."""
    salt = hashlib.sha256(f"{settings.load()['id']} {role}".encode()).digest()[:16]
    salted = hashlib.pbkdf2_hmac("sha256", unicodedata.normalize("NFKC", password).encode(), salt, ITERATIONS)
    stored_key = hashlib.sha256(hmac.digest(salted, b"Client Key", "sha256")).digest()
    server_key = hmac.digest(salted, b"Server Key", "sha256")
    return "SCRAM-SHA-256${}:{}${}:{}".format(ITERATIONS, *(base64.b64encode(part).decode() for part in (salt, stored_key, server_key)))


def publish() -> None:
    roles = {**SYSTEM_ROLES, os.environ["USERNAME"]: "password"}
    etcd.put(KEY, json.dumps({role: verifier(role, secret(name)) for role, name in roles.items()}))


def apply() -> None:
    """Sets the published passwords. One that the application has given itself stays until the chart's changes."""
    published: dict[str, str] = json.loads(etcd.get(KEY) or "{}")
    with cursor(options=f"-c synchronous_commit=local {NO_LOGGING}") as database:
        database.execute("SELECT rolname, rolpassword FROM pg_authid")
        stored = {role: password for role, password in database}

        def assignment(role: str, value: str, option: str = "") -> sql.Composed:
            verb = "ALTER" if role in stored else "CREATE"
            return sql.SQL(f"{verb} ROLE {{}} {option} PASSWORD {{}};").format(sql.Identifier(role), sql.Literal(value))

        for role, value in published.items():
            if role in SYSTEM_ROLES:
                if stored.get(role, value) != value:  # Patroni creates these
                    database.execute(assignment(role, value))
            elif stored.get(RECORD) != value:
                database.execute(assignment(role, value, "LOGIN") + assignment(RECORD, value))


def set_up(event: list[str]) -> None:
    """Create the application's role and database on the primary"""
    if "replica" in event:  # a callback gets the role
        return
    name = os.environ["DATABASE"]
    with cursor(options="-c synchronous_commit=local") as database:
        if select_value(database, "SELECT pg_is_in_recovery()"):
            return
        apply()
        database.execute("SELECT FROM pg_database WHERE datname = %s", [name])
        if not database.rowcount:
            database.execute(sql.SQL("CREATE DATABASE {} OWNER {}").format(sql.Identifier(name), sql.Identifier(os.environ["USERNAME"])))
