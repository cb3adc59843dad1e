"""Threads that share a Store must all leave a hung server. The servers are mocks, so this needs no cluster."""
import threading
from concurrent.futures import ThreadPoolExecutor

from client import Store


class Mock(Store):
    """Only the server "good" answers. At any other server, the mock calls meanwhile and then times out."""

    def __init__(self, servers, meanwhile):
        super().__init__(servers)
        self.meanwhile, self.asked = meanwhile, []

    def send(self, server, path, request, headers):
        self.asked.append(server)
        assert len(self.asked) < 30, f"the calls keep returning to a hung server: {self.asked}"
        if server != "good":
            self.meanwhile(self)
            raise TimeoutError("timed out")
        return 200, {"Outcome": "applied"}


def get(store):
    return store.call("/get", {"Key": "x"}, seconds=3600)


for threads in 1, 2, 3, 6:
    together = threading.Barrier(threads, timeout=60)
    store = Mock(["hung", "good", "other"], lambda _, barrier=together: barrier.wait())
    with ThreadPoolExecutor(threads) as pool:
        list(pool.map(get, [store] * threads))
    get(store)  # a later call goes straight to the server that answers
    assert store.asked == ["hung"] * threads + ["good"] * (threads + 1), store.asked


def assigns(servers):
    """Returns a function that does what another thread could do while a call waits."""
    def assign(store):
        store.servers = servers
    return assign


store = Mock(["old"], assigns(["good"]))
get(store)
assert store.asked == ["old", "good"], store.asked

# Even if other threads keep bringing the hung server to the front, a call tries each server in turn.
store = Mock(["hung", "down", "good"], assigns(["hung", "down", "good"]))
get(store)
assert store.asked == ["hung", "down", "good"], store.asked


def recover_after_two_rounds(store):
    if len(store.asked) == 4:
        store.servers = ["good"]


# After the last server, a call begins again with the first. A subclass can describe a server with any type.
down = [{"name": "a"}, {"name": "b"}]
store = Mock(down, recover_after_two_rounds)
get(store)
assert store.asked == down + down + ["good"], store.asked
