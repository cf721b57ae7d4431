"""Starts, repairs and stops the etcd member and Patroni of one server."""

import json
import logging
import os
import shutil
import signal
import subprocess
import threading
from collections.abc import Callable
from typing import TypeVar, cast

import psycopg2

from . import accounts, etcd, patroni, pgbackrest, recovery, settings, standby, status
from .archiver import Archiver
from .common import DATA, PGDATA, UNAVAILABLE, Failure, address, ordinal, own_name, request

START_RETRY_SECONDS = 0.5
REPAIR_SECONDS = 5

Result = TypeVar("Result")
Survey = dict[str, status.Stored | None]


def survey() -> Survey:
    """Returns what each other etcd member stores, or None for one that does not respond."""
    stored: Survey = {}
    for name in etcd.members():
        if name == own_name():
            continue
        try:
            stored[name] = json.loads(request(f"http://{address(name)}:{status.PORT}/stored"))
        except UNAVAILABLE:
            is_expected = not settings.load()["single"]
            stored[name] = None if is_expected else status.Stored(etcd=False, database=False)
    return stored


def with_database(others: Survey) -> list[str]:
    return [name for name, stored in others.items() if stored and stored["database"]]


def is_last_copy(others: Survey) -> bool:
    """Reports whether an operator has given up the volumes of the two other members."""
    are_empty = all(stored is not None and not any(stored.values()) for stored in others.values())
    return are_empty and patroni.has_database()


def start_etcd() -> subprocess.Popen[bytes]:
    """Returns the process, or raises the reason to wait."""
    if etcd.has_data():
        return etcd.start([own_name()], "existing")
    others = survey()
    if settings.load()["single"] and not with_database(others):
        return etcd.start([own_name()], "new")
    if is_last_copy(others):
        logging.warning("the other volumes are empty: continuing with the data of this server")
        return etcd.start([own_name()], "new")
    holders = with_database(others)
    for name in holders:
        try:
            return etcd.start(etcd.join(name), "existing")
        except UNAVAILABLE as error:
            logging.debug("cannot join through %s: %s", name, error)
    if holders:
        raise Failure(f"waiting to join etcd through {' or '.join(holders)}")
    require_responses(others)
    return etcd.start(etcd.members(), "new")


def require_responses(others: Survey) -> None:
    missing = [name for name, stored in others.items() if stored is None]
    if missing:  # a new, empty database must not replace the one that they may have
        raise Failure(f"waiting for {' and '.join(missing)}, because this server's volume is empty")


def may_create_database() -> bool:
    """Patroni asks only etcd whether a database exists, and a new etcd does not know of the last copy."""
    is_creator = ordinal(own_name()) == 0 if settings.has_archive() else etcd.is_member()  # only one may restore
    if patroni.has_database() or not is_creator:
        return False
    others = survey()
    if with_database(others):
        return False
    require_responses(others)
    return True


class Server:
    def __init__(self) -> None:
        self.archiver = Archiver()
        self.status = status.Status(self.archiver)
        self.progress = standby.Progress()
        self.volume_size = shutil.disk_usage(DATA).total
        self.stopping = threading.Event()
        self.processes: list[subprocess.Popen[bytes]] = []  # in the order of their starts

    def retry(self, step: Callable[[], Result]) -> Result:
        """Repeats a step until it succeeds, and logs each new reason."""
        reason = None
        while not self.stopping.is_set():
            self.check_processes()
            try:
                return step()
            except (Failure, *UNAVAILABLE) as error:
                latest = str(error) if isinstance(error, Failure) else "waiting for a majority of the first three servers"
                if latest != reason:
                    logging.info("%s", latest)
                reason = latest
            self.stopping.wait(START_RETRY_SECONDS)
        raise SystemExit(0)

    def check_processes(self) -> None:
        for process in self.processes:
            if process.poll() is not None:
                program = "etcd" if cast(list[str], process.args)[0] == "etcd" else "Patroni"
                raise Failure(f"{program} has exited with status {process.returncode}")

    def start(self) -> None:
        self.status.start()
        if etcd.is_member():
            self.processes.append(self.retry(start_etcd))
        self.retry(self.publish_settings)
        if PGDATA.exists() and not patroni.has_database():
            self.retry(remove_partial_copy)
        may_create = self.retry(may_create_database)
        if may_create and settings.has_archive():
            pgbackrest.configure()
            may_create = not self.restore()
        elif settings.writes_archive():
            self.archiver.configure()
        if settings.writes_archive():
            self.archiver.start()
        patroni.configure(may_create)
        self.processes.append(patroni.start())

    def restore(self) -> bool:
        """A restore can take hours, so a request to stop interrupts it."""
        handler = signal.signal(signal.SIGTERM, signal.default_int_handler)
        try:
            return recovery.create_database()
        finally:
            signal.signal(signal.SIGTERM, handler)

    def publish_settings(self) -> None:
        self.check_last_copy()
        accounts.publish()
        if etcd.is_member() and not patroni.is_growing():
            patroni.publish_settings()

    def check_last_copy(self) -> None:
        """The other members cannot rejoin an etcd that has lost its majority, so the next task creates a new one."""
        if etcd.is_member() and etcd.awaits_former_members() and is_last_copy(survey()):
            self.stop()
            etcd.erase()
            raise SystemExit("postgres-ha: restarting, because this server has the last copy of the data")

    def repair(self) -> None:
        self.follow_volume_size()
        if patroni.passes("primary"):
            self.repair_primary()
            return
        if not status.is_ready():
            self.check_last_copy()
        self.progress.repair()
        if standby.is_streaming():
            standby.drop_former_slots()
            if patroni.is_growing():
                patroni.publish_settings()

    def repair_primary(self) -> None:
        if settings.writes_archive():
            self.archiver.keep_current()
        if settings.load()["single"]:
            self.check_last_copy()
        elif etcd.is_member():
            etcd.lead_elsewhere()
        accounts.apply()

    def follow_volume_size(self) -> None:
        size = shutil.disk_usage(DATA).total
        if size == self.volume_size:
            return
        patroni.configure()
        patroni.post("reload", {}, timeout=10)
        self.volume_size = size

    def run(self) -> None:
        self.start()
        while not self.stopping.wait(REPAIR_SECONDS):
            self.check_processes()
            try:
                self.repair()
            except (psycopg2.Error, *UNAVAILABLE) as error:  # Patroni logs what is down
                logging.debug("repair: %s", error)
        if patroni.passes("primary"):
            patroni.hand_over(self.status.refuse_clients, lambda: {report["name"]: report["slots"] for report in status.reports()})

    def stop(self) -> None:
        while self.processes:
            process = self.processes.pop()
            process.terminate()
            process.wait()


def remove_partial_copy() -> None:
    """Patroni does not start on what an interrupted pg_basebackup has left."""
    if not os.listdir(PGDATA):
        return
    if not with_database(survey()):
        raise Failure(f"waiting for a server with a database, because {PGDATA} is incomplete")
    shutil.rmtree(PGDATA)


def serve() -> None:
    """Run etcd, Patroni and PostgreSQL"""
    patroni.check_version()
    patroni.check_parameters()
    server = Server()
    for number in signal.SIGTERM, signal.SIGINT:
        signal.signal(number, lambda *_: server.stopping.set())
    try:
        server.run()
    finally:
        server.stop()
