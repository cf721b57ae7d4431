"""Patroni's configuration, and the requests to it."""

import base64
import importlib.metadata
import json
import logging
import os
import pathlib
import shutil
import subprocess
import tempfile
from collections.abc import Callable
from typing import TypedDict

from psycopg2 import sql
from psycopg2.extensions import encrypt_password

from . import etcd
from .common import DATA, RUN, UNAVAILABLE, Failure, address, cursor, ordinal, own_name, request, secret, select_value

PGDATA = DATA / "postgres"
SCOPE = "postgres"
URL = "http://127.0.0.1:8008"

# Patroni reads these only from etcd. Each server has its own copy of the others, so that a bad update stops only the first.
SHARED_PARAMETERS = {
    "max_connections", "max_locks_per_transaction", "max_prepared_transactions", "max_replication_slots", "max_wal_senders",
    "max_worker_processes", "track_commit_timestamp", "wal_keep_size", "wal_level",
}


class Member(TypedDict, total=False):
    name: str
    host: str
    role: str
    state: str


def check_version() -> None:
    """Refuse a version of Patroni that can lose commits"""
    version = importlib.metadata.version("patroni")
    if int(version.split(".")[0]) < 4:
        raise Failure(
            f"Patroni {version} can lose acknowledged commits when a frozen primary continues: "
            "build the image on Debian 13, or install Patroni 4 or later"
        )


def has_database() -> bool:
    """pg_basebackup writes this file last."""
    return (PGDATA / "global" / "pg_control").exists()


def parameters() -> dict[str, object]:
    """Returns the settings for postgresql.conf."""
    volume_mb = shutil.disk_usage(DATA).total >> 20
    return {
        # A standby that is further behind is copied again.
        "max_slot_wal_keep_size": f"{min(4096, volume_mb // 4)}MB",
        **json.loads(os.environ["PARAMETERS"]),
    }


def check_parameters() -> None:
    """Patroni would drop an invalid setting, and continue."""
    with tempfile.TemporaryDirectory() as directory:
        pathlib.Path(directory, "postgresql.conf").touch()
        options = [f"--{name}={value}" for name, value in parameters().items()]
        result = subprocess.run(["postgres", "-C", "port", "-D", directory, *options], capture_output=True, text=True, check=False)
    if result.returncode != 0:
        raise Failure(f"correct the chart's value parameters: {result.stderr.strip()}")


def shared_settings() -> dict[str, object]:
    """Returns the settings that all servers read from etcd."""
    shared = {name: value for name, value in parameters().items() if name in SHARED_PARAMETERS}
    return {
        "ttl": 20,  # the lowest that Patroni accepts
        "loop_wait": 1,
        "retry_timeout": 9,
        "primary_start_timeout": 30,
        "member_slots_ttl": "1d",
        # A commit waits for any one standby, and for ever if there is none.
        "synchronous_mode": "quorum",
        "synchronous_mode_strict": True,
        # The primary continues without etcd while it reaches all other servers.
        "failsafe_mode": True,
        "postgresql": {"use_pg_rewind": True, "use_slots": True, "parameters": shared},
    }


def own_settings() -> dict[str, object]:
    host = address(own_name())
    return {
        "scope": SCOPE,
        "name": own_name(),
        "etcd3": {"hosts": etcd.client_hosts(), "use_proxies": True},
        "restapi": {
            "listen": "0.0.0.0:8008",
            "connect_address": f"{host}:8008",
            "authentication": {"username": "patroni", "password": secret("api-password")},
            "request_queue_size": 128,
        },
        "log": {"loggers": {"patroni.__main__": "WARNING"}},  # which otherwise logs a line in each loop
        "watchdog": {"mode": "off"},
        "postgresql": {
            "listen": "0.0.0.0:5432",
            "connect_address": f"{host}:5432",
            "data_dir": str(PGDATA),
            "pgpass": str(RUN / "pgpass"),
            "use_unix_socket": True,
            "use_unix_socket_repl": True,
            "parameters": dict(parameters(), unix_socket_directories=str(RUN)),
            "pg_hba": [
                "local all all trust",
                "local replication all trust",
                "host replication replicator all scram-sha-256",
                "host all all all scram-sha-256",
            ],
            "authentication": {
                "superuser": {"username": "postgres", "password": secret("superuser-password")},
                "replication": {"username": "replicator", "password": secret("replication-password")},
            },
            "basebackup": {"checkpoint": "fast"},
            "callbacks": {"on_start": "postgres-ha set-up", "on_role_change": "postgres-ha set-up"},
            # Only a standby is removed, and only once a primary has all acknowledged commits.
            "remove_data_directory_on_rewind_failure": True,
        },
    }


def publish_settings() -> None:
    """Patroni would read them from its file only once, when it creates the database."""
    etcd.put(f"/service/{SCOPE}/config", json.dumps(shared_settings()))


def start(may_create_database: bool) -> subprocess.Popen[bytes]:
    settings = own_settings()
    if may_create_database:
        settings["bootstrap"] = {
            "dcs": shared_settings(),
            "initdb": ["data-checksums", {"encoding": "UTF8"}, {"locale": "C.UTF-8"}],
            "post_bootstrap": "postgres-ha set-up",
        }
    path = RUN / "patroni.json"
    path.touch(mode=0o600)
    path.write_text(json.dumps(settings))
    # initdb gets the superuser's password in a temporary file.
    return subprocess.Popen(["patroni", path], env={**os.environ, "TMPDIR": str(RUN)})


def passes(check: str) -> bool:
    try:
        request(f"{URL}/{check}")
    except UNAVAILABLE:
        return False
    return True


def members() -> list[Member]:
    listed: list[Member] = json.loads(request(f"{URL}/cluster"))["members"]
    return listed


def post(path: str, body: object, timeout: float) -> str:
    credentials = base64.b64encode(f"patroni:{secret('api-password')}".encode()).decode()
    return request(f"{URL}/{path}", body, {"Authorization": f"Basic {credentials}"}, timeout).decode()


def hand_over(refuse_clients: Callable[[], None]) -> None:
    """Makes a standby the primary. An update begins with the highest ordinal, which it will not stop again."""
    standbys = [member["name"] for member in members() if member.get("state") == "streaming"]
    if not standbys:
        return
    with cursor() as database:
        database.execute("CHECKPOINT")  # shortens the one during which no server accepts writes
    refuse_clients()
    for candidate in sorted(standbys, key=ordinal, reverse=True):
        try:
            logging.info("%s", post("switchover", {"leader": own_name(), "candidate": candidate}, timeout=120))
            return
        except UNAVAILABLE as error:
            logging.warning("cannot hand over to %s: %s", candidate, error)


def set_up(event: list[str]) -> None:
    """Create the application's role and database on the primary, and set its password"""
    if "replica" in event:  # a callback gets the role
        return
    username = os.environ["USERNAME"]
    name = os.environ["DATABASE"]
    with cursor(options="-c synchronous_commit=local") as database:
        if select_value(database, "SELECT pg_is_in_recovery()"):
            return
        database.execute("SELECT FROM pg_roles WHERE rolname = %s", [username])
        verb = "ALTER" if database.rowcount else "CREATE"
        verifier = encrypt_password(secret("password"), username, database, "scram-sha-256")  # type: ignore[no-untyped-call]
        database.execute(sql.SQL(verb + " ROLE {} LOGIN PASSWORD %s").format(sql.Identifier(username)), [verifier])
        database.execute("SELECT FROM pg_database WHERE datname = %s", [name])
        if not database.rowcount:
            database.execute(sql.SQL("CREATE DATABASE {} OWNER {}").format(sql.Identifier(name), sql.Identifier(username)))


def has_missed_wal() -> bool:
    """Reports whether this standby needs WAL that the primary has removed. It would wait for it for ever."""
    listed = members()
    primary = next((member for member in listed if member["role"] == "leader" and member["state"] == "running"), None)
    if primary is None or primary["name"] == own_name():
        return False
    with cursor() as own:
        position = select_value(own, "SELECT greatest(pg_last_wal_receive_lsn(), pg_last_wal_replay_lsn())")
    with cursor(host=primary["host"], password=secret("superuser-password")) as database:
        # A file's name is its timeline, followed by its position.
        is_removed = select_value(
            database,
            "SELECT substr(pg_walfile_name(%s), 9) < min(substr(name, 9)) FROM pg_ls_waldir() WHERE name ~ '^[0-9A-F]{24}$'",
            position,
        )
        return bool(is_removed)
