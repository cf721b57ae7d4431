"""Prints the daily report."""

from store import transaction

with transaction() as db:
    db.execute("select count(*) from products where added_at > now() - interval '1 day'")
    print(db.fetchone()["count"], "new products")
