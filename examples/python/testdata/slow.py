"""On a slow link, each request between the put of a lock and its renewal uses up part of the TTL, so there must be few."""
import sys

from client import Store

servers = sys.argv[1].split(",")


class Slow(Store):
    since_put = None  # how many requests have been sent since the lock's key was set

    def send(self, server, path, request, headers):
        if self.since_put is not None:
            self.since_put += 1
            assert self.since_put <= 2, f"{path} comes between the put and its renewal"
        status, answer = super().send(server, path, request, headers)
        if path in ("/put", "/renew"):
            self.since_put = 0 if path == "/put" else None
        return status, answer


assert Slow(servers).lock("lock", 3_600_000)
