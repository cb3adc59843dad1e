"""Pays orders with unusual names, each of them twice. Prints the number of orders."""
import sys

from client import Refused, Store

store = Store(sys.argv[1].split(","))
store.write("/put", {"Key": "ann", "Value": "1000"})
ascii_names = [form % chr(c) for c in range(0x20, 0x7F) for form in ("a%sz", '"quoted %s."')]
others = ["Łukasz-17", "Müller-17", "order 17", "two\nlines", "\udc80", "x" * 255, "y" * 256, '"%s"' % ('\\"' * 255),
          '"%s"' % ("z" * 256), " padded\t", '"open', '""', " ", 17, b"bytes"]
names = ascii_names + others

for name in names:
    # Up to release 0.13, transfer used the name itself as the key. If the store accepts that key, a retry with
    # the current program must not pay again.
    if not isinstance(name, str) or name.isascii() and "\n" not in name:
        debit, credit = {"Add": {"Key": "ann", "Amount": -1, "Min": 0}}, {"Add": {"Key": "bob", "Amount": 1}}
        try:
            store.write("/txn", {"Operations": [debit, credit]}, key=name)
        except Refused:
            pass
    for _ in range(2):
        assert store.transfer(name, "ann", "bob", 1), name

for missing in ["", None]:
    try:
        store.transfer(missing, "ann", "bob", 1)
        sys.exit(f"the order {missing!r} was paid")
    except Refused:
        pass
print(len(names))
