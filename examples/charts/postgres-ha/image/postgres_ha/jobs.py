"""The commands of the chart's hooks and of its scheduled job."""

import logging

from . import archive, pgbackrest, settings, status
from .common import Failure


def check_settings(install: bool) -> None:
    """Refuse an archive that cannot be read, and a time that it does not have"""
    pgbackrest.configure()
    archive.read()
    request = settings.load()["restore"]
    if request["time"] and install:
        archive.choose(request["source"], request["time"])


def check_archive() -> None:
    """Fail if WAL or base backups do not reach the archive"""
    problems = [f"{report['name']}: {report['problem']}" for report in status.reports_with_primary() if report["problem"]]
    if problems:
        raise Failure("\n".join(problems))
    logging.info("no server reports a problem with the archive")


def report_restore() -> None:
    """Print the time that the release's restore has reached"""
    origin = next(report["origin"] for report in status.reports_with_primary() if report["primary"])
    if origin is None or origin["request"] != settings.load()["restore"]:
        advice = "install under another name, or uninstall this release and remove its volumes first"
        raise Failure(f"nothing was restored, because this release's volumes already hold a database: {advice}")
    logging.info("restored %s", origin["result"])
