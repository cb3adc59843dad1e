"""Watches a value that is not text, and a text that looks like its base64."""
import sys

from client import Store

store = Store(sys.argv[1].split(","))
assert store.write("/put", {"Key": "bytes", "Value": "Y2Fm6Q==", "Encoding": "base64"})
assert store.write("/put", {"Key": "text", "Value": "Y2Fm6Q=="})
assert next(store.watch("")) == {"bytes": b"caf\xe9", "text": "Y2Fm6Q=="}
