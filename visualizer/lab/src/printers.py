"""Makes gdb print an address as `server1` instead of as its bytes."""

import re

import gdb


class Address:
    def __init__(self, value: gdb.Value) -> None:
        self.value = value

    def to_string(self) -> str:
        label = self.value["label"]
        letters = bytes(int(label[i]) for i in range(label.type.sizeof))
        number = re.search(r"Some\D*(\d+)", str(self.value["number"]))
        return letters.rstrip(b"\0").decode(errors="replace") + (number[1] if number else "")


gdb.pretty_printers.append(lambda value: Address(value) if value.type.name == "framework::address::Address" else None)
