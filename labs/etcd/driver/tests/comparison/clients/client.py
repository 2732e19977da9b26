"""Uses the server in the arguments through the public package `etcd3`, and prints what it gets, but for ids and times."""

import sys

import etcd3

host, port = sys.argv[1].split(":")
client = etcd3.client(host=host, port=int(port))


def text(value, meta):
    return f"{meta.key.decode()}={value.decode()} changed {meta.mod_revision} version {meta.version}"


for key, value in [("a1", "one"), ("a2", "two"), ("b", "three")]:
    client.put(key, value)
print([text(*found) for found in client.get_prefix("a", sort_order="descend", sort_target="key")])
print(client.get("missing"), client.replace("a1", "one", "four"), client.replace("a1", "one", "five"))
print(client.put_if_not_exists("a2", "x"), client.delete("b"), client.delete("b"))
succeeded, responses = client.transaction(
    compare=[client.transactions.version("a1") == 2, client.transactions.value("a2") == "two"],
    success=[client.transactions.put("a1", "six"), client.transactions.get("a2")],
    failure=[client.transactions.delete("a1")],
)
print(succeeded, len(responses), [text(*found) for found in responses[1]])

events, cancel = client.watch_prefix("w")
client.put("w1", "one")
client.delete("w1")
for _ in range(2):
    event = next(events)
    print(type(event).__name__, event.key.decode(), event.value.decode())
cancel()

lease = client.lease(600)
client.put("of lease", "x", lease=lease)
print(lease.granted_ttl, lease.keys, [refreshed.TTL for refreshed in lease.refresh()])
lease.revoke()
print(client.get("of lease"))

with client.lock("lock", ttl=60) as lock:
    print("locked:", lock.is_acquired())
print("unlocked:", not lock.is_acquired())

status = client.status()
print(status.version[:3], status.leader is not None, sorted(member.name for member in client.members))
client.compact(client.get("a1")[1].mod_revision)
print(client.get("a1")[0].decode(), len(list(client.get_all())))
