"""Threads and forked processes share a Store while one thread's write is stuck. Prints the number of additions."""
import os
import sys
import threading
from concurrent.futures import ThreadPoolExecutor

from client import Store

stuck, released = threading.Event(), threading.Event()


class Stuck(Store):
    def send(self, server, path, request, headers):
        if request.get("Key") == "stuck":
            stuck.set()
            released.wait()
        return super().send(server, path, request, headers)


def add(key="count"):
    assert store.write("/add", {"Key": key, "Amount": 1})


store = Stuck(sys.argv[1].split(","))
add()
children = []
while hasattr(os, "fork") and len(children) < 3:
    child = os.fork()
    if child == 0:
        add()
        sys.exit()
    children.append(child)
with ThreadPoolExecutor(4) as pool:
    slow = pool.submit(add, "stuck")
    stuck.wait()
    try:
        list(pool.map(add, ["count"] * 20, timeout=60))
    finally:
        released.set()
    slow.result()
for child in children:
    assert os.waitpid(child, 0)[1] == 0
print(1 + len(children) + 20)
