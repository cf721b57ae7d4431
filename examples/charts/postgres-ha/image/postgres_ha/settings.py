"""The chart's values, as the template settings.yaml renders them."""

import functools
import json
import pathlib
from typing import TypedDict

from .common import Failure


class Archive(TypedDict):
    name: str
    url: str
    volume: str
    region: str
    ca: str
    write: bool
    hour: int
    keepDays: int
    options: dict[str, str | int]


class Restore(TypedDict):
    source: str
    time: str


class Settings(TypedDict):
    id: str  # differs between two installations under one name
    single: bool
    archive: Archive
    restore: Restore


@functools.cache
def load() -> Settings:
    settings: Settings = json.loads(pathlib.Path("/etc/postgres-ha.json").read_text())
    return settings


def has_archive() -> bool:
    archive = load()["archive"]
    return bool(archive["url"] or archive["volume"])


def require_archive() -> None:
    if not has_archive():
        raise Failure("this release has no archive: set the chart's value archive.url or archive.volume")


def writes_archive() -> bool:
    return has_archive() and load()["archive"]["write"]
