"""Applies the new files in migrations/, in the order of their names."""

import pathlib

from store import transaction

with transaction() as db:
    db.execute("create table if not exists migrations (name text primary key)")
    for path in sorted(pathlib.Path("migrations").glob("*.sql")):
        db.execute("insert into migrations values (%s) on conflict do nothing", [path.name])
        if db.rowcount:
            db.execute(path.read_text())
            print("applied", path.name)
