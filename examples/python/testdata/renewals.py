"""Loses the answers to renewals. A retry must tell whether the lock is held now, not whether it was held at the first attempt."""
import copy
import itertools
import sys

from client import Store, with_identity

HOUR = 3_600_000
servers = sys.argv[1].split(",")
plain = Store(servers)


def state(key):
    return plain.call("/get", {"Key": key})


class Expiring(Store):
    """Loses the answer to the first renewal, and deletes its key as an expiry would."""

    def __init__(self):
        super().__init__(servers)
        self.numbers = []  # the RequestID of each answered renewal

    def send(self, server, path, request, headers):
        status, answer = super().send(server, path, request, headers)
        if path == "/renew" and status < 500:
            self.numbers.append(request.get("RequestID"))
            if len(self.numbers) == 1:
                assert plain.write("/delete", {"Key": request["Key"]})
                raise ConnectionResetError("the answer is lost")
        return status, answer


token = Expiring().lock("a", HOUR)
assert state("a")["Version"] == token, "lock has returned an expired lock"
assert not Expiring().renew("b", plain.lock("b", HOUR), HOUR), "renew has returned True for an expired lock"

# A caller's own identity keeps its number, and so gets the first attempt's result.
store = Expiring()
with plain.session() as client:
    renewal = {"Key": "c", "IfVersion": plain.lock("c", HOUR), "TTLMillis": HOUR}
    assert store.write("/renew", {**renewal, "ClientID": client, "RequestID": 7})
assert store.numbers == [7, 7], store.numbers
store = Expiring()
with plain.session() as client:
    assert store.write("/renew", with_identity("/renew", {**renewal, "IfVersion": plain.lock("c", HOUR)}, client))
assert store.numbers == [1, 1], store.numbers
assert Expiring().write("/renew", {**renewal, "Key": "d", "IfVersion": plain.lock("d", HOUR)}, key="renewal-1")


class Numbering(Expiring):
    """Replaces a renewal's number with its own."""

    def call(self, path, request, key=None, seconds=30):
        if path == "/renew":
            request["RequestID"] = 7
        return super().call(path, request, key, seconds)


store = Numbering()
assert store.renew("own number", plain.lock("own number", HOUR), HOUR)
assert store.numbers == [7, 7], store.numbers


class Lossy(Store):
    """Loses every second answer."""

    def __init__(self, first):
        super().__init__(servers)
        self.answers = itertools.count(first)

    def send(self, server, path, request, headers):
        status, answer = super().send(server, path, request, headers)
        if status < 500:
            number = next(self.answers)
            assert number < 60, "the call does not end"
            if number % 2:
                raise ConnectionResetError("the answer is lost")
        return status, answer


for first, name in enumerate(["e", "f"]):
    store = Lossy(first)
    assert store.renew(name, store.lock(name, HOUR), HOUR)


class GivenUp(Exception):
    """Ends a call, as its deadline would."""


class Persistent(Store):
    """Gives up on a renewal after two lost answers, and then calls again. The first call gets a copy of the request."""

    lost = 0

    def send(self, server, path, request, headers):
        status, answer = super().send(server, path, request, headers)
        if path == "/renew" and status < 500 and self.lost < 2:
            self.lost += 1
            if self.lost == 2:
                raise GivenUp()
            raise ConnectionResetError("the answer is lost")
        return status, answer

    def call(self, path, request, key=None, seconds=30):
        try:
            return super().call(path, copy.deepcopy(request), key, seconds)
        except GivenUp:
            return super().call(path, request, key, seconds)


assert Persistent(servers).renew("g", Persistent(servers).lock("g", HOUR), HOUR)
