"""The store accepts a path with a trailing slash or with URL parameters. The client must treat it like the plain path."""
import http.client
import sys
from unittest import mock

from client import Store

HOUR = 3_600_000
servers = sys.argv[1].split(",")
plain = Store(servers)


class Lossy(Store):
    """Loses the first answer for a path, and then calls meanwhile. The path must arrive in send exactly as it is spelled here."""

    def __init__(self, path, meanwhile):
        super().__init__(servers)
        self.path, self.meanwhile, self.lost = path, meanwhile, False

    def send(self, server, path, request, headers):
        assert path in (self.path, "/session", "/session/close"), f"{self.path} has become {path}"
        status, answer = super().send(server, path, request, headers)
        if path == self.path and status < 500 and not self.lost:
            self.lost = True
            self.meanwhile()
            raise ConnectionResetError("the answer is lost")
        return status, answer


def write(path, meanwhile=lambda: None, **request):
    return Lossy(path, meanwhile).write(path, request)


def timeout_for(path):
    """Returns how long one attempt would wait for its answer."""
    with mock.patch.object(http.client, "HTTPConnection", wraps=http.client.HTTPConnection) as connect:
        plain.call(path, {"Key": "k"})
    return connect.call_args.kwargs["timeout"]


for ending in "", "/", "?trace=1", "/?next=/put/":
    assert write("/put" + ending, Key="k", Value="1") is True, ending
    assert write("/cas" + ending, Key="k", CompareValue="other", Value="2") is False, ending
    assert write("/cas" + ending, Key="k", CompareValue="1", Value="2") is True, ending

    assert write("/batch" + ending, Operations=[{"Append": {"Key": "k", "Value": "x"}}]) is True, ending
    assert plain.call("/get", {"Key": "k"})["Value"] == "2x", ending

    token = plain.lock("lock", HOUR)
    renewal = {"Key": "lock", "IfVersion": token, "TTLMillis": HOUR}
    assert write("/renew" + ending, **renewal) is True, ending
    assert write("/renew" + ending, lambda held=token: plain.unlock("lock", held), **renewal) is False, ending

    assert timeout_for("/watch" + ending) == 7, ending
    assert timeout_for("/get" + ending) == 2, ending
