"""Checks what write says if the first answer to each write is lost. The second argument is the store's --duplicates."""
import sys

from client import Partial, Store, Unknown

servers, duplicates = sys.argv[1].split(","), sys.argv[2]


class Lossy(Store):
    """Loses the first answer to each write, and then calls meanwhile with the request."""

    def __init__(self, meanwhile=lambda request: None):
        super().__init__(servers)
        self.meanwhile, self.lost = meanwhile, []

    def send(self, server, path, request, headers):
        status, answer = super().send(server, path, request, headers)
        if path.startswith("/session") or request in self.lost or status >= 500:
            return status, answer
        self.lost.append(request)
        self.meanwhile(request)
        raise ConnectionResetError("the answer is lost")


def result(store, path, **request):
    try:
        return store.write(path, request)
    except Unknown:
        return "unknown"
    except Partial as partial:
        return [result["Outcome"] for result in partial.results]


plain, lossy = Store(servers), Lossy()
assert result(lossy, "/put", Key="k", Value="a", IfVersion=0) is True
assert result(lossy, "/put", Key="k", Value="b", IfVersion=0) is False
assert result(plain, "/cas", Key="k", CompareValue="a", Value="b") is True
assert result(plain, "/cas", Key="k", CompareValue="a", Value="c") is False
for swapped in True, False:
    assert result(lossy, "/cas", Key="k", CompareValue="b", Value="c") == (swapped if duplicates == "cached" else "unknown")

assert result(lossy, "/batch", Operations=[{"Append": {"Key": "log", "Value": letter}} for letter in "xy"]) is True
assert result(lossy, "/batch", Operations=2 * [{"Add": {"Key": "n", "Amount": 1}}]) is True
assert plain.call("/get", {"Key": "n"})["Value"] == "2"
taken, free = ({"Put": {"Key": key, "Value": "v", "IfVersion": 0}} for key in ("k", "free"))
assert result(lossy, "/batch", Operations=[taken, free]) == ["not_applied", "applied"]
assert result(plain, "/batch", Operations=[{"cas": {"Key": "free", "CompareValue": "w", "Value": "x"}}]) == ["applied"]
assert result(plain, "/batch", Operations=[{"CAS": {"Key": "free", "CompareValue": "v", "Value": "x"}}]) is True
# The store ignores the case of field names.
assert result(plain, "/batch", Operations=[{"get": {"key": "n"}}]) is True
assert result(lossy, "/batch", operations=[{"add": {"key": "n", "amount": 1}}]) is True
for _ in range(2):
    assert result(plain, "/add", key="n", amount=1, clientId=7, requestId=1) is True
    assert result(plain, "/batch", operations=[{"add": {"key": "n", "amount": 1, "clientId": 8, "requestId": 1}}]) is True
assert plain.call("/get", {"Key": "n"})["Value"] == "5"
assert result(plain, "/admin/snapshot") is True, "a request that takes no identity"
evicted = Lossy(lambda request: plain.call("/session/close", {"ClientID": request["ClientID"]}))
assert result(evicted, "/append", Key="log", Value="z") == "unknown"
assert plain.call("/get", {"Key": "log"})["Value"] == "xyz"
