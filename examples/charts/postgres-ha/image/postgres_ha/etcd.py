"""The etcd member on each of the first three servers, in which Patroni elects the primary."""

import base64
import contextlib
import json
import shutil
import subprocess
from typing import Literal, TypedDict

from .common import DATA, UNAVAILABLE, address, name_of, own_name, request

DIRECTORY = DATA / "etcd"
SIZE = 3


class Member(TypedDict, total=False):
    ID: str
    name: str
    peerURLs: list[str]


class Response(TypedDict, total=False):
    """The fields that are read from etcd's responses. It omits empty ones."""

    header: dict[str, str]
    leader: str
    members: list[Member]
    kvs: list[dict[str, str]]


def members() -> list[str]:
    return [name_of(number) for number in range(SIZE)]


def is_member() -> bool:
    return own_name() in members()


def has_data() -> bool:
    return (DIRECTORY / "member" / "wal").exists()


def erase() -> None:
    if DIRECTORY.exists():
        shutil.rmtree(DIRECTORY)


def client_hosts() -> list[str]:
    """A member uses only itself, so that the loss of another host delays no request."""
    if is_member():
        return ["127.0.0.1:2379"]
    return [f"{address(name)}:2379" for name in members()]


def peer_url(name: str) -> str:
    return f"http://{address(name)}:2380"


def call(host: str, path: str, body: object) -> Response:
    response: Response = json.loads(request(f"http://{host}/v3/{path}", body))
    return response


def call_any(path: str, **fields: str) -> Response:
    body = {name: base64.b64encode(value.encode()).decode() for name, value in fields.items()}
    *first, last = client_hosts()
    for host in first:
        with contextlib.suppress(*UNAVAILABLE):
            return call(host, path, body)
    return call(last, path, body)


def put(key: str, value: str) -> None:
    call_any("kv/put", key=key, value=value)


def get(key: str) -> str | None:
    found = call_any("kv/range", key=key).get("kvs")
    return base64.b64decode(found[0]["value"]).decode() if found else None


def awaits_former_members() -> bool:
    """Reports whether other members have run before. One that has only been added has no name."""
    listed = call("127.0.0.1:2379", "cluster/member/list", {})["members"]
    return sum("name" in member for member in listed) > 1


def join(through: str) -> list[str]:
    """Replaces this server's member, whose data is lost, and returns the names of all members."""
    host = f"{address(through)}:2379"
    own_urls = [peer_url(own_name())]
    listed = call(host, "cluster/member/list", {"linearizable": True})["members"]
    own = next((member for member in listed if member["peerURLs"] == own_urls), None)
    if own is not None and "name" in own:  # it has run before
        call(host, "cluster/member/remove", {"ID": own["ID"]})
        own = None
    if own is None:
        listed = call(host, "cluster/member/add", {"peerURLs": own_urls})["members"]
    urls = [member["peerURLs"][0] for member in listed]
    return [name for name in members() if peer_url(name) in urls]


def start(names: list[str], state: Literal["new", "existing"]) -> subprocess.Popen[bytes]:
    """Starts the member. etcd ignores both arguments if it has data."""
    return subprocess.Popen([
        "etcd", "--name", own_name(), "--data-dir", DIRECTORY, "--log-level", "error",
        "--listen-peer-urls", "http://0.0.0.0:2380", "--initial-advertise-peer-urls", peer_url(own_name()),
        "--listen-client-urls", "http://0.0.0.0:2379", "--advertise-client-urls", f"http://{address(own_name())}:2379",
        "--initial-cluster", ",".join(f"{name}={peer_url(name)}" for name in names), "--initial-cluster-state", state,
        "--heartbeat-interval", "200", "--election-timeout", "2000",
        "--auto-compaction-retention", "1h", "--snapshot-count", "10000",
    ])


def lead_elsewhere() -> None:
    """Passes the leadership on, if this member has it.

    A new leader of etcd renews all leases. That would delay the failover if its predecessor was lost with the primary.
    """
    host = "127.0.0.1:2379"
    status = call(host, "maintenance/status", {})
    if status.get("leader") != status["header"]["member_id"]:
        return
    for name in members():
        if name == own_name():
            continue
        try:
            other = call(f"{address(name)}:2379", "maintenance/status", {})
        except OSError:
            continue
        call(host, "maintenance/transfer-leadership", {"targetID": other["header"]["member_id"]})
        return
