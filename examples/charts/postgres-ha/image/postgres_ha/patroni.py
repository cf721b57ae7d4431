"""Patroni's configuration, and the requests to it."""

import base64
import importlib.metadata
import json
import logging
import os
import pathlib
import re
import shutil
import subprocess
import tempfile
import time
from collections.abc import Callable
from typing import TypedDict

from . import etcd, settings
from .common import DATA, PGDATA, RUN, UNAVAILABLE, Failure, address, cursor, ordinal, own_name, request, secret, write_private

SCOPE = "postgres"
SETTINGS_KEY = f"/service/{SCOPE}/config"
SETTINGS_FILE = RUN / "patroni.json"
URL = "http://127.0.0.1:8008"
# A standby looks at the slots every 30 s or sooner, and a consumer confirms its position every 10 s.
SLOT_SECONDS = 60

# Patroni logs a line in each loop. It resets the setting log.loggers when a server restarts, but leaves a filter alone.
# It also keeps the address of another server for ten minutes, in which it could not reach that server's next task.
PROGRAM = """
import functools, logging, patroni.__main__, patroni.dcs.etcd
resolver = patroni.dcs.etcd.DnsCachingResolver
resolver.__init__ = functools.partialmethod(resolver.__init__, cache_time=1)
patroni.__main__.logger.addFilter(lambda record: record.levelno >= logging.WARNING)
patroni.__main__.main()
"""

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
    max_wal_mb = max(32, min(1024, volume_mb // 8))
    values: dict[str, object] = {
        "max_wal_size": f"{max_wal_mb}MB",
        "min_wal_size": f"{min(80, max_wal_mb)}MB",
        "wal_keep_size": f"{min(128, max_wal_mb // 2)}MB",
        # A standby that is further behind is copied again.
        "max_slot_wal_keep_size": f"{min(4096, volume_mb // 4)}MB",
        **json.loads(os.environ["PARAMETERS"]),
    }
    if values.get("wal_level") == "logical":  # standbys then copy the failover slots
        values = {"sync_replication_slots": "on", "hot_standby_feedback": "on", **values}
    if settings.writes_archive():
        values.update(archive_mode="always", archive_command="pgbackrest-archive-wal %p")
    return values


def check_parameters() -> None:
    """Refuse an invalid setting, which Patroni would drop"""
    given = json.loads(os.environ["PARAMETERS"])
    with tempfile.TemporaryDirectory() as directory:
        pathlib.Path(directory, "postgresql.conf").touch()
        options = [f"--{name}={value}" for name, value in given.items()]
        result = subprocess.run(["postgres", "-C", "port", "-D", directory, *options], capture_output=True, text=True, check=False)
    if result.returncode != 0:
        raise Failure(f"correct the chart's value parameters: {result.stderr.strip()}")
    if "dynamic_library_path" not in given:
        check_libraries(str(given.get("shared_preload_libraries", "")))


def check_libraries(names: str) -> None:
    """PostgreSQL would not start without one, and Patroni would try again for ever."""
    if not names:
        return
    directory = subprocess.run(["pg_config", "--pkglibdir"], capture_output=True, text=True, check=True).stdout.strip()
    for name in re.findall(r'[^\s,"]+', names):
        file = pathlib.Path(directory, name.removeprefix("$libdir/").removesuffix(".so") + ".so")
        if not file.exists():
            raise Failure(f"parameters.shared_preload_libraries: the image has no {file}; correct the name, or add it to the Dockerfile")


def shared_settings() -> dict[str, object]:
    """Returns the settings that all servers read from etcd."""
    shared = {name: value for name, value in parameters().items() if name in SHARED_PARAMETERS}
    is_replicated = not settings.load()["single"]
    return {
        "ttl": 20,  # the lowest that Patroni accepts
        "loop_wait": 1,
        "retry_timeout": 9,
        "primary_start_timeout": 30,
        "member_slots_ttl": "1d",
        # A commit waits for any one standby, and for ever if there is none.
        "synchronous_mode": "quorum" if is_replicated else False,
        "synchronous_mode_strict": is_replicated,
        "slots": {name: {"type": "physical"} for name in json.loads(os.environ["SLOTS"])},
        "ignore_slots": [{"type": "logical"}],  # Patroni drops the slots that it does not know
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
    etcd.put(SETTINGS_KEY, json.dumps(shared_settings()))


def is_growing() -> bool:
    """Reports whether a single server is getting standbys. Its commits must not wait for them before one has its copy."""
    stored = etcd.get(SETTINGS_KEY)
    was_single = stored is not None and not json.loads(stored).get("synchronous_mode")
    return was_single and not settings.load()["single"]


def configure(may_create_database: bool = False) -> None:
    values = own_settings()
    if may_create_database:
        values["bootstrap"] = {
            "dcs": shared_settings(),
            "initdb": ["data-checksums", {"encoding": "UTF8"}, {"locale": "C.UTF-8"}],
            "post_bootstrap": "postgres-ha set-up",
        }
    write_private(SETTINGS_FILE, json.dumps(values))


def start() -> subprocess.Popen[bytes]:
    # initdb gets the superuser's password in a temporary file.
    return subprocess.Popen(["python3", "-c", PROGRAM, SETTINGS_FILE], env={**os.environ, "TMPDIR": str(RUN)})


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


def await_slots(standbys: list[str], copied_slots: Callable[[], dict[str, int]]) -> dict[str, int]:
    """Returns how many failover slots each server has copied, once a standby has all of them or the time is up."""
    deadline = time.monotonic() + SLOT_SECONDS
    while True:
        slots = copied_slots()
        with cursor() as database:
            database.execute("SELECT FROM pg_replication_slots WHERE failover AND invalidation_reason IS NULL")
            if any(slots.get(name, 0) >= database.rowcount for name in standbys):
                return slots
            if time.monotonic() > deadline:
                logging.warning("handing over although no standby has all failover slots: a copy needs a consumer that reads")
                return slots
            database.execute("SELECT pg_log_standby_snapshot()")  # a slot advances only to such a record
        time.sleep(1)


def hand_over(refuse_clients: Callable[[], None], copied_slots: Callable[[], dict[str, int]]) -> None:
    """Makes the standby with the most failover slots the primary."""
    standbys = [member["name"] for member in members() if member.get("state") == "streaming"]
    if not standbys:
        return
    slots = await_slots(standbys, copied_slots)
    with cursor() as database:
        database.execute("CHECKPOINT")  # shortens the one during which no server accepts writes
    refuse_clients()
    # Patroni refuses a standby that takes two seconds to respond.
    for candidate in sorted(2 * standbys, key=lambda name: (slots.get(name, 0), ordinal(name)), reverse=True):
        try:
            logging.info("%s", post("switchover", {"leader": own_name(), "candidate": candidate}, timeout=120))
            return
        except UNAVAILABLE as error:
            logging.warning("cannot hand over to %s: %s", candidate, error)
