"""Tests of the decisions in the image of the chart postgres-ha. They run in its backup service."""

import json
import pathlib
import shutil
import subprocess
import tempfile
import unittest
from unittest import mock

import psycopg2

from postgres_ha import archive, archiver, patroni, pgbackrest, recovery, settings
from postgres_ha.common import Failure, cursor, parse_time, select_value

DAY = 86400


def wal_name(number, timeline=1):
    return f"{timeline:08X}{number // 256:08X}{number % 256:08X}"


def backup(segment, time, kind="full"):
    name = wal_name(segment)
    return {"label": str(time), "type": kind, "timestamp": {"start": time, "stop": time}, "archive": {"start": name, "stop": name}}


def stanza(backups, wal, name="1-id"):
    return archive.Stanza("db", name, backups, wal, dict.fromkeys(wal, 1))


def listed(backups, files, *others):
    listing = {f"17-1/x/{name}-{'a' * 40}.zst": {"time": time} for name, time in files.items()}
    listing.update({f"17-1/{name}": {"time": 92} for name in others})
    result = stanza(backups, {})
    with mock.patch.object(pgbackrest, "run", return_value=json.dumps(listing)):
        archive.read_wal(result)
    return result


class Times(unittest.TestCase):
    def test_forms(self):
        for text in "1970-01-01T01:00:00Z", "1970-01-01 01:00", "1970-01-01 02:00:00+01", " 1970-01-01 01:00:00.000 UTC\n":
            self.assertEqual(parse_time(text), 3600, text)

    def test_a_gap_splits_the_range(self):
        stanzas = [stanza([backup(255, 100), backup(259, 500)], {255: 101, 256: 205, 258: 405, 259: 501, 260: 605})]
        for target, label in {100: None, 101: "100", 200: "100", 201: None, 400: None, 550: "500", 601: None}.items():
            chosen = archive.choose_time(stanzas, target)
            self.assertEqual(chosen and chosen.backup["label"], label, target)
        self.assertEqual(len(archive.describe(stanzas).splitlines()), 2)

    def test_the_newest_base_backup_is_used(self):
        stanzas = [stanza([backup(1, 100), backup(2, 200)], {1: 101, 2: 201, 3: 305})]
        self.assertEqual(archive.choose_time(stanzas, 250).backup["label"], "200")
        self.assertEqual(len(archive.describe(stanzas).splitlines()), 1)

    def test_latest_is_not_before_a_gap(self):
        with self.assertRaisesRegex(Failure, "lacks WAL"):
            archive.choose_latest([stanza([backup(1, 100)], {1: 101, 3: 305})])

    def test_two_databases_of_one_name(self):
        first = stanza([backup(1, 100)], {1: 101, 2: 305}, "1-id")
        restored = stanza([backup(1, 200)], {1: 201, 2: 405}, "2-id")
        other = stanza([backup(1, 500)], {1: 501}, "3-other")
        self.assertIs(archive.choose_latest([restored, first]).stanza, restored)
        self.assertIs(archive.choose_time([first, restored], 150).stanza, first)
        with self.assertRaisesRegex(Failure, "(?s)db/1-id.*db/2-id"):
            archive.choose_time([first, restored], 250)
        with self.assertRaisesRegex(Failure, "several installations"):
            archive.choose_latest([first, other])

    def test_a_database_that_was_replaced_is_not_the_latest(self):
        returned = stanza([backup(1, 100)], {1: 101, 2: 905}, "1-id")
        restored = stanza([backup(1, 200)], {1: 201, 2: 405}, "2-id")
        self.assertIs(archive.choose_latest([returned, restored]).stanza, restored)

    def test_wal_of_an_abandoned_timeline_is_ignored(self):
        files = {wal_name(1): 10, wal_name(2): 90, wal_name(3): 91, wal_name(2, timeline=2): 20}
        self.assertEqual(listed([], files, f"x/{wal_name(4)}.partial-{'a' * 40}.zst").wal, {1: 10, 2: 20})

    def test_missing_history_files(self):
        files = {wal_name(1): 105, wal_name(2, timeline=2): 205, wal_name(3, timeline=10): 305}
        for history, want in {
            "none": ("current", 100, True),
            "00000002.history": ("2", 200, True),
            "0000000A.history": ("10", 300, False),
        }.items():
            found = listed([backup(1, 10)], files, history)
            times, = found.ranges()
            self.assertEqual((times.target_timeline(), times.end, found.has_gap()), want, history)


class Schedule(unittest.TestCase):
    def test_due_backup(self):
        three = 100 * DAY + 3 * 3600
        for now, wal, kind in [
            (DAY - 1, {1: 6, 2: DAY - 900}, None),
            (DAY - 1, {1: 6, 2: DAY - 1800}, "diff"),
            (DAY, {1: 6, 2: DAY}, "diff"),
            (6 * DAY, {1: 6, 2: 6 * DAY}, "diff"),
            (7 * DAY, {1: 6, 2: 7 * DAY}, "full"),
            (60, {1: 6, 3: 9}, "diff"),
        ]:
            stanzas = [stanza([backup(1, three + 5)], {number: three + at for number, at in wal.items()})]
            self.assertEqual(archiver.due_backup(stanzas, three + now), kind, (now, wal))
        self.assertEqual(archiver.due_backup([], three), "full")


class Problems(unittest.TestCase):
    def setUp(self):
        self.clock = mock.Mock(return_value=0)
        self.enterContext(mock.patch.object(archiver, "time", monotonic=self.clock, time=self.clock))
        self.archiver = archiver.Archiver()
        self.archiver.stanza = "1-id"

    def problem_at(self, seconds, error=None):
        self.clock.return_value = seconds
        with mock.patch.object(self.archiver, "switch_wal", side_effect=error):
            self.archiver.keep_current()
        return self.archiver.problem()

    def test_wal_file_cannot_be_ended(self):
        error = psycopg2.OperationalError("too many clients")
        self.assertEqual(self.problem_at(60, error), "")
        self.assertIn("0:02:00 may not be archived: too many clients", self.problem_at(120, error))
        self.assertEqual(self.problem_at(125), "")

    def test_fast_writes_are_reported_before_wal_is_dropped(self):
        for files, free_mb, is_standby, is_reported in [
            (16, 1500, False, False), (17, 1500, False, True), (17, 1500, True, False), (7, 200, False, True), (4, 20, False, False),
        ]:
            server = mock.patch.multiple(archiver, backlog=lambda: [0] * files, STANDBY_SIGNAL=mock.Mock(exists=lambda: is_standby))
            with server, mock.patch("shutil.disk_usage", return_value=mock.Mock(total=2 << 30, free=free_mb << 20)):
                self.assertEqual("may soon be dropped" in self.problem_at(5), is_reported, (files, free_mb, is_standby))

    def test_base_backup_does_not_end(self):
        self.assertEqual(self.problem_at(3600), "")
        self.assertIn("has been running for 13:00:00", self.problem_at(13 * 3600))

    def test_gap_is_reported_after_the_next_base_backup(self):
        backups = [backup(1, 100), backup(3, 599), backup(4, 700)]
        self.assertIsNone(stanza(backups, {1: 125, 2: 300, 3: 600, 4: 701}).last_gap())
        self.archiver.gap = stanza(backups, {1: 125, 3: 600, 4: 701}).last_gap()
        self.assertIn("from 1970-01-01T00:02:00Z to 1970-01-01T00:10:00Z", self.problem_at(800))
        self.assertEqual(self.problem_at(1200), "")

    def test_only_a_standby_forgets_its_problems(self):
        directory = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        dropped = directory / "dropped"
        signal = directory / "standby.signal"
        self.enterContext(mock.patch.multiple(archiver, DROPPED=dropped, STANDBY_SIGNAL=signal, stanza_name=lambda: "1-id"))
        self.enterContext(mock.patch.multiple(patroni, has_database=lambda: True, passes=lambda _: False))
        dropped.touch()
        self.archiver.backup_error = "refused"
        self.archiver.step()
        self.assertIn("WAL was dropped", self.archiver.problem())
        self.assertIn("refused", self.archiver.backup_problem())
        signal.touch()
        self.archiver.step()
        self.assertEqual(self.archiver.problem(), "")

    def test_malformed_secret(self):
        with mock.patch.object(pgbackrest, "secret", return_value="a\nb"):
            self.archiver.configure()
        self.assertIn("must be one line", self.archiver.problem())


class Configuration(unittest.TestCase):
    def test_wal_follows_the_volume(self):
        for megabytes, want in {320: "40MB", 700: "87MB", 100_000: "1024MB"}.items():
            usage = mock.Mock(total=megabytes << 20)
            with mock.patch("shutil.disk_usage", return_value=usage), mock.patch.dict("os.environ", PARAMETERS="{}"):
                self.assertEqual(patroni.parameters()["max_wal_size"], want)

    def test_preloaded_libraries(self):
        patroni.check_libraries('pg_stat_statements, "$libdir/auto_explain.so"')
        with self.assertRaisesRegex(Failure, "timescaledb.so"):
            patroni.check_libraries("auto_explain,timescaledb")

    def test_boolean_options(self):
        with mock.patch.dict(settings.load()["archive"], options={"repo1-block": False, "delta": True, "process-max": 1}):
            options = pgbackrest.repository_options()
        self.assertEqual([options["repo1-block"], options["delta"], options["process-max"]], ["n", "y", 1])

    def test_credentials_as_people_save_them(self):
        for text in "KEY=a/b+c", "\ufeffKEY=a/b+c\r\n", '# KEY=old\nexport KEY="a/b+c"\n', "OTHER_KEY=x\nKEY = 'a/b+c' \n":
            with mock.patch.object(pgbackrest, "secret", return_value=text):
                self.assertEqual(pgbackrest.credential("KEY"), "a/b+c", text)

    def test_region_and_session_token(self):
        keys = "AWS_ACCESS_KEY_ID=id\nAWS_SECRET_ACCESS_KEY=key\nAWS_SESSION_TOKEN=token\n"
        for url, value, line, want in (
            ("s3://s3.eu-central-1.amazonaws.com/b", "", "AWS_REGION=other", "eu-central-1"),
            ("s3:https://s3.us-west-004.backblazeb2.com:443/b", "", "", "us-west-004"),
            ("s3:host/b", "", "AWS_DEFAULT_REGION=garage", "garage"),
            ("s3:host/b", "given", "AWS_DEFAULT_REGION=garage", "given"),
            ("s3:host/b", "", "", "us-east-1"),
        ):
            values = mock.patch.dict(settings.load()["archive"], url=url, region=value, ca="")
            with values, mock.patch.object(pgbackrest, "secret", return_value=keys + line):
                options = pgbackrest.s3_options()
            self.assertEqual([options["repo1-s3-region"], options["repo1-s3-bucket"], options["repo1-s3-token"]], [want, "b", "token"])


class HandOver(unittest.TestCase):
    def hand_over(self, slots, copied_at):
        """Returns when the primary has asked for a switchover, and to which standby."""
        seconds = []
        self.enterContext(mock.patch.object(patroni, "time", monotonic=lambda: sum(seconds), sleep=seconds.append))
        self.enterContext(mock.patch.object(patroni, "cursor"))().__enter__().rowcount = slots
        post = mock.Mock()
        members = [{"name": name, "state": "streaming"} for name in ("db-1", "db-2")]
        with mock.patch.multiple(patroni, members=lambda: members, post=post):
            patroni.hand_over(mock.Mock(), lambda: {"db-1": int(sum(seconds) >= copied_at)})
        return sum(seconds), post.call_args.args[1]["candidate"]

    def test_waits_for_the_copy_of_a_slot(self):
        self.assertEqual(self.hand_over(slots=0, copied_at=25), (0, "db-2"))
        self.assertEqual(self.hand_over(slots=1, copied_at=25), (25, "db-1"))
        self.assertEqual(self.hand_over(slots=1, copied_at=DAY), (61, "db-2"))


class PrivateServer(unittest.TestCase):
    def setUp(self):
        self.data = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()), "data")
        subprocess.run(["initdb", "--no-sync", "--auth", "trust", "--username", "postgres", self.data], check=True, capture_output=True)

    def test_tablespaces_that_the_base_backup_lacks(self):
        restored = shutil.copytree(self.data, self.data.with_name("restored"))
        parent = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(dir="/data")), "spaces")
        with recovery.private_server(self.data, wal_keep_size="64MB") as host, cursor(host) as database:
            for name in "a", "b":
                (parent / name).mkdir(parents=True)
                database.execute(f"CREATE TABLESPACE {name} LOCATION '{parent / name}'")
                database.execute(f"CREATE TABLE {name} TABLESPACE {name} AS SELECT 21 AS half")
        shutil.rmtree(parent)
        (restored / "recovery.signal").touch()
        with recovery.recovering_server(restored, restore_command=f"cp {self.data}/pg_wal/%f %p"):
            pass
        self.assertEqual(list(parent.iterdir()), [])
        with recovery.private_server(restored) as host, cursor(host) as database:
            self.assertEqual(select_value(database, "SELECT a.half + b.half FROM a, b"), 42)

    def test_backup_from_before_the_first_standby(self):
        with open(self.data / "postgresql.conf", "a") as file:
            file.write("synchronous_standby_names = 'ANY None (*)'\n")
        with recovery.private_server(self.data) as host:
            self.assertTrue(recovery.is_promoted(host))


unittest.main()
