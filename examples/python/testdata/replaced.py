"""Takes a lock, and then finds another cluster at its address, where another holder has the same token."""
import sys

from client import Store

HOUR = 3_600_000
old, new = sys.argv[1].split(",")
store, other = Store([old]), Store([new])
token, theirs = store.lock("lock", HOUR), other.lock("lock", HOUR)
assert token == theirs

store.servers = [new, old]
assert store.call("/get", {"Key": "lock"})["Value"] == other.call("/get", {"Key": "lock"})["Value"]
with Store([old]).session() as client:  # while its own cluster answers, the lock is held
    assert store.write("/renew", {"Key": "lock", "IfVersion": token, "TTLMillis": HOUR, "ClientID": client, "RequestID": 1})

store.servers = [new]
assert not store.renew("lock", token, HOUR)
assert not store.put_locked("lock", token, "report", "mine")
assert not store.write("/batch", {"Operations": [{"Delete": {"Key": "lock", "IfVersion": token}}]})
store.unlock("lock", token)
assert not other.call("/get", {"Key": "report"})["KeyFound"]
assert other.renew("lock", theirs, HOUR), "the old holder has deleted the new holder's key"
