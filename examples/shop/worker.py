"""Processes new products. On SIGTERM, it finishes the current one, which can take as long as the webhook does."""

import hashlib
import json
import os
import signal
import time
import urllib.error
import urllib.request

from store import UPLOADS, transaction

stopping = False


def stop(*_):
    global stopping
    stopping = True


def process(product):
    product["checksum"] = hashlib.sha256((UPLOADS / str(product["id"])).read_bytes()).hexdigest()
    if url := os.environ.get("WEBHOOK_URL"):
        request = urllib.request.Request(url, json.dumps(product).encode(), {"Content-Type": "application/json"})
        urllib.request.urlopen(request, timeout=110).close()
    with transaction() as db:
        db.execute("update products set checksum = %(checksum)s where id = %(id)s", product)
    print("processed product", product["id"])


signal.signal(signal.SIGTERM, stop)
while not stopping:
    with transaction() as db:
        db.execute("select id, name from products where checksum is null order by id limit 1")
        pending = db.fetchone()
    if not pending:
        time.sleep(1)
        continue
    try:
        process(pending)
    except urllib.error.URLError as error:  # as in a clone, which reaches nothing outside its stack
        print("will retry product", pending["id"], error)
        time.sleep(1)
print("worker stopped")
