"""Runs a server of the chart postgres-ha, and its backups."""

import argparse
import logging
import subprocess
import sys
from collections.abc import Callable

import psycopg2

from . import backup, patroni, server
from .common import Failure

COMMANDS: dict[str, Callable[..., None]] = {
    "serve": server.serve,
    "check": patroni.check_version,
    "set-up": patroni.set_up,
    "dump": backup.dump,
    "restore": backup.restore,
    "verify": backup.verify,
}


def main() -> None:
    logging.basicConfig(stream=sys.stdout, format="postgres-ha: %(message)s", level=logging.INFO)
    parser = argparse.ArgumentParser(prog="postgres-ha", description=__doc__)
    commands = parser.add_subparsers(required=True, metavar="COMMAND")
    for name, function in COMMANDS.items():
        command = commands.add_parser(name, help=function.__doc__)
        command.set_defaults(function=function)
        if function is backup.restore:
            command.add_argument("databases", nargs="*", metavar="DATABASE", help="the default is all in the dump")
        if function is patroni.set_up:
            command.add_argument("event", nargs="*", help=argparse.SUPPRESS)
    arguments = vars(parser.parse_args())
    try:
        arguments.pop("function")(**arguments)
    except (Failure, OSError, psycopg2.Error, subprocess.CalledProcessError) as error:
        sys.exit(f"postgres-ha: {error}")


main()
