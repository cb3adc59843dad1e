"""Holds back the first attempt of every write, and delivers them all at the end. That must change nothing."""
import contextlib
import sys

from client import Refused, Store

HOUR = 3_600_000
READS = "/get", "/scan", "/watch"
servers = sys.argv[1].split(",")


class Late(Store):
    def __init__(self):
        super().__init__(servers)
        self.held = []
        self.seen = []  # the writes whose first attempt is held
        self.outage = False  # no request arrives in time, and calls give up after one attempt

    def call(self, path, request, key=None, seconds=30):
        self.outage = self.outage or "given up" in str(request)
        return super().call(path, request, key, 0 if self.outage else seconds)

    def send(self, server, path, request, headers):
        attempt = path, request, headers
        write = attempt
        if path == "/renew":  # each attempt of a renewal has its own number
            write = path, {**request, "RequestID": None}, headers
        if path in READS or write in self.seen and not self.outage:
            return super().send(server, *attempt)
        self.held.append(attempt)
        self.seen.append(write)
        raise TimeoutError("the request is still in flight")


def state():
    """Returns each key's value, its version, and its remaining TTL in hours."""
    items = plain.call("/scan", {"Prefix": "", "WithTTL": True})["Items"]
    return {item["Key"]: (item["Value"], item["Version"], round(item.get("TTLMillis", 0) / HOUR)) for item in items}


plain, store = Store(servers), Late()
store.unlock("released lock", store.lock("released lock", HOUR))
token = store.lock("lock", HOUR)
for hours in 3, 5:
    assert store.renew("lock", token, hours * HOUR)
for value in "draft", "final":
    assert store.put_locked("lock", token, "put under a lock", value)
    assert store.write("/put", {"Key": "put", "Value": value})
    assert store.write("/append", {"Key": "append", "Value": value})
    assert store.write("/batch", {"Operations": [
        {"Put": {"Key": "put in a batch", "Value": value}}, {"Get": {"Key": "put"}}, {"Add": {"Key": "add", "Amount": 1}}]})
for old, new in ("draft", "final"), ("final", "draft"):
    store.write("/cas", {"Key": "put", "CompareValue": old, "Value": new})
assert store.write("/put", {"Key": "deleted", "Value": "new", "IfVersion": 0})
assert store.write("/delete", {"Key": "deleted"})
assert store.transfer("order", "add", "paid", 1)
try:
    store.put_locked("lock", token, "put after an outage", "given up")
    sys.exit("a write succeeded during the outage")
except TimeoutError:
    store.outage = False
assert store.put_locked("lock", token, "put after an outage", "final")

before = state()
for path, request, headers in store.held:
    with contextlib.suppress(Refused, TimeoutError):
        plain.call(path, request, headers.get("Idempotency-Key"))
    assert state() == before, f"{path} {request} has changed {before} to {state()}"
