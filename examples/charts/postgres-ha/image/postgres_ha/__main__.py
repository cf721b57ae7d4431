"""Runs a server of the chart postgres-ha, and its backups."""

import argparse
import logging
import subprocess
import sys
from collections.abc import Callable

import psycopg2

from . import accounts, archive, backup, jobs, patroni, restore, server
from .common import Failure

COMMANDS: dict[str, Callable[..., None]] = {
    "restore": restore.restore,
    "times": archive.show,
    "serve": server.serve,
    "check": patroni.check_version,
    "check-parameters": patroni.check_parameters,
    "set-up": accounts.set_up,
    "idle": backup.idle,
    "dump": backup.dump,
    "discard": backup.discard,
    "verify": backup.verify,
    "check-settings": jobs.check_settings,
    "check-archive": jobs.check_archive,
    "report-restore": jobs.report_restore,
}


def main() -> None:
    logging.basicConfig(stream=sys.stdout, format="postgres-ha: %(message)s", level=logging.INFO)
    parser = argparse.ArgumentParser(prog="postgres-ha", description=__doc__)
    commands = parser.add_subparsers(required=True, metavar="COMMAND")
    parsers = {}
    for name, function in COMMANDS.items():
        parsers[name] = commands.add_parser(name, help=function.__doc__)
        parsers[name].set_defaults(function=function)
    parsers["restore"].add_argument("databases", nargs="*", metavar="DATABASE", help="the default is all")
    parsers["restore"].add_argument("--time", dest="when", metavar="TIME", help="a time such as 2027-01-31T14:05:00Z, or latest")
    parsers["restore"].add_argument("--from", dest="source", default="", metavar="NAME", help="the default is this release's archive")
    parsers["set-up"].add_argument("event", nargs="*", help=argparse.SUPPRESS)
    parsers["check-settings"].add_argument("--install", action="store_true", help=argparse.SUPPRESS)
    arguments = vars(parser.parse_args())
    try:
        arguments.pop("function")(**arguments)
    except subprocess.CalledProcessError as error:
        sys.exit(f"postgres-ha: {error.cmd[0]} has failed")
    except (Failure, OSError, psycopg2.Error) as error:
        sys.exit(f"postgres-ha: {error}")
    except KeyboardInterrupt:
        sys.exit(130)


main()
