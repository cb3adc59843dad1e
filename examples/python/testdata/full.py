"""Renews and releases the lock "lock", whose token is the second argument, on a store that is full."""
import sys

from client import Store

store, token = Store(sys.argv[1].split(",")), int(sys.argv[2])
assert store.renew("lock", token, 60_000)
store.unlock("lock", token)
assert not store.renew("lock", token, 60_000)
