"""Prints the services of a node, from its data directory: python3 state.py DIRECTORY. Written from docs/internals/state-format.md."""
import copy
import json
import math
import struct
import sys

from data_directory import number, read
from values import Reader

KINDS = "plain plain plain array sparse map set date regexp buffer view error dictionary dictionary".split()
FIXED = KINDS[3:] + ["array changes", "dictionary changes", "buffer changes"]
UTF16 = ("utf-16-le", "surrogatepass")


class Shape:
    def __init__(self, kind, is_defined=False, keys=(), privates=(), number=None):
        self.kind, self.is_defined, self.keys, self.privates, self.number = kind, is_defined, keys, privates, number


class Object:
    """
    `turn`: that of its content in the snapshot; -1 if the snapshot has only announced it; None if it is from a record. `shape`: the number of the shape
    that its content has.
    """

    def __init__(self, kind, turn):
        self.kind, self.turn, self.shape, self.properties, self.content = kind, turn, None, {}, None


class State:
    def __init__(self, directory):
        chunks, records = read(directory)
        self.shapes = dict(enumerate(map(Shape, FIXED)))
        self.objects, self.made, self.turn = {}, [], None
        snapshot_turn = 0
        if chunks:
            _, snapshot_turn = chunks[0].uint(), chunks[0].uint()
            heap = next(at for at, chunk in enumerate(chunks) if at > 0 and chunk.data[0] == 1) + 1
            self.root, _ = chunks[heap].uint(), chunks[heap].uint()
            for reader in chunks[heap:]:
                self.chunk(reader)
        grown = self.grown() if chunks else None
        for record in records:
            patch = Reader(record.take(number(record.take(4))))
            if record.uint() & 32:
                record.uint()
            self.turn = record.uint()
            if self.turn > snapshot_turn and patch.data:
                self.patch(patch)
                if (now := self.grown()) is not grown and (grown := now):
                    self.grow(grown)

    def services(self):
        return self.objects[self.root].properties["services"]

    def grown(self):
        return self.objects[self.root].properties.get("grown")

    def grow(self, grown):
        for entry in grown.content:
            like = entry.properties["like"]
            for target in [each for each in self.objects.values() if each.shape == entry.properties["from"]]:
                target.properties = {**copy.deepcopy(like.properties), **target.properties}
                target.shape = like.shape

    def chunk(self, reader):
        while (id := reader.uint()) != 0:
            turn, shape, flags = reader.uint(), self.shape(reader), reader.byte()
            if flags & 4:
                continue
            if flags & 1:
                self.slot(reader)
            (self.part if flags & 2 else self.content)(reader, self.objects[id], shape)
            self.objects[id].turn = turn

    def patch(self, reader):
        self.made = []
        if reader.byte() == 1:
            self.slot(reader)
            self.root = self.made[0][0]
        while (id := reader.uint()) != 0:
            self.change(reader, id, self.shape(reader))
        for id, shape in self.made:  # grows while it is read
            self.change(reader, id, shape)

    def change(self, reader, id, shape):
        target = self.objects[id]
        self.content(reader, None if target.turn is not None and target.turn >= self.turn else target, shape)

    def shape(self, reader):
        head = reader.uint()
        if head % 2 == 1:
            first = reader.byte()
            kind, privates = (first & 127) >> 2, []
            if kind not in (0, 1, 12, 13):
                reader.string()
                for _ in range(reader.uint()):
                    reader.string()
                    privates += self.names(reader)
                    self.names(reader)
            keys = self.names(reader)
            reader.take(len(keys) if first > 127 else 0)
            self.shapes[head // 2] = Shape(KINDS[kind], True, keys, privates, head // 2)
        return self.shapes[head // 2]

    def names(self, reader):
        return [reader.string() for _ in range(reader.uint())]

    def slot(self, reader, before=None):
        """`before`: the value in the slot's place, of which a string may keep the beginning."""
        if reader.data[reader.at] == 34:
            _, units, end = reader.byte(), reader.uint(), reader.string()
            kept = (before if isinstance(before, str) else "").encode(*UTF16)[: 2 * units]
            return (kept + end.encode(*UTF16)).decode(*UTF16)
        if reader.data[reader.at] not in (32, 33):
            return reader.value()
        first, id = reader.byte(), reader.uint()
        if first == 32:
            return self.objects[id]
        shape = self.shape(reader)
        self.made.append((id, shape))
        made = Object(shape.kind, -1 if self.turn is None else None)
        if shape.kind == "buffer":
            made.content = bytearray(reader.uint())
        elif shape.kind == "view":
            made.content = (reader.byte(), reader.uint(), reader.uint(), self.slot(reader))
        elif shape.kind == "error":
            reader.byte()
        known = self.objects.get(id)
        if known is None or known.turn is None or -1 < known.turn < self.turn:
            self.objects[id] = made
        elif known.turn == -1:
            known.turn = None
        return self.objects[id]

    def slots(self, reader, count):
        return [self.slot(reader) for _ in range(count)]

    def entries(self, reader):
        return {reader.string(): self.slot(reader) for _ in range(reader.uint())}

    def content(self, reader, target, shape):
        """Without a target, the content is read and dropped."""
        kind = shape.kind
        if kind.endswith("changes"):
            return self.changes(reader, target, kind)
        target = target or Object(kind, None)
        target.kind = kind
        if kind == "array":
            target.content = self.slots(reader, reader.uint())
        elif kind == "sparse":
            target.content, target.properties = reader.uint(), self.entries(reader)
        elif kind in ("map", "set"):
            target.content = target.content or {}
            self.keyed(reader, target.content, kind == "map")
        elif kind == "date":
            (target.content,) = struct.unpack("<d", reader.take(8))
        elif kind == "regexp":
            target.content = (reader.string(), reader.string(), self.slot(reader))
        elif kind == "buffer":
            target.content = bytearray(reader.take(reader.uint()))
        elif kind == "dictionary" or kind == "error" and not shape.is_defined:
            target.properties = self.entries(reader)
        self.own(reader, target, shape)

    def own(self, reader, target, shape):
        if shape.is_defined:
            target.shape = shape.number
            before = target.properties
            values = [self.slot(reader, before.get(key)) for key in shape.keys]
            privates = [self.slot(reader, before.get(name)) for name in shape.privates]
            if shape.kind not in ("array", "sparse", "dictionary"):
                target.properties = dict(zip(shape.keys, values))
            target.properties.update(zip(shape.privates, privates))

    def keyed(self, reader, entries, has_values):
        """`entries`: keys and values by what makes keys equal."""
        for _ in range(number(reader.take(4))):
            change = reader.byte()
            if change == 2:
                entries.clear()
                continue
            key = self.slot(reader)
            if change == 1:
                entries.pop(same(key), None)
            else:
                _, before = entries.get(same(key), (key, None))
                entries[same(key)] = (key, self.slot(reader, before) if has_values else None)

    def changes(self, reader, target, kind):
        if kind == "dictionary changes":
            entries = {same(key): (key, value) for key, value in (target.properties if target else {}).items()}
            self.keyed(reader, entries, True)
            if target:
                target.properties = dict(entries.values())
        elif kind == "buffer changes":
            for _ in range(reader.uint()):
                place, data = reader.uint(), reader.take(reader.uint())
                if target:
                    target.content[place : place + len(data)] = data
        elif reader.byte() == 1:
            place, gone = reader.uint(), reader.uint()
            values = self.slots(reader, reader.uint())
            if target:
                target.content[place : place + gone] = values
        else:
            gone, length, at = reader.uint(), reader.uint(), 0
            if target:
                target.content = target.content[gone:][:length]
            for _ in range(reader.uint()):
                at += reader.uint()
                count = reader.uint()
                before = dict(enumerate(target.content[at : at + count])) if target else {}
                values = [self.slot(reader, before.get(index)) for index in range(count)]
                if target:
                    target.content[at : at + len(values)] = values
                at += len(values)

    def part(self, reader, target, shape):
        if shape.kind == "buffer":
            place, data = reader.uint(), reader.take(reader.uint())
            target.content[place : place + len(data)] = data
        elif shape.kind == "array":
            target.content = (target.content or []) + self.slots(reader, number(reader.take(4)))
        else:
            target.content = target.content or {}
            for _ in range(number(reader.take(4))):
                key = self.slot(reader)
                target.content[same(key)] = (key, self.slot(reader) if shape.kind == "map" else None)
        if reader.byte() == 1:
            self.own(reader, target, shape)


def same(key):
    return key if isinstance(key, Object) else (type(key), repr(key))


def plain(value, above):
    """
    As JSON can show it: Maps as lists of pairs; objects within themselves, or below a hundred others, as null. `above`: the objects that hold this one.
    """
    if isinstance(value, float) and not math.isfinite(value):
        return str(value)
    if not isinstance(value, Object):
        return value
    if value in above or len(above) == 100:
        return None
    above.add(value)
    content = value.content
    if value.kind == "date":
        shown = plain(content, above)
    elif value.kind == "buffer":
        shown = content.hex()
    elif value.kind == "map":
        shown = [[plain(key, above), plain(each, above)] for key, each in content.values()]
    elif value.kind == "set":
        shown = [plain(key, above) for key, _ in content.values()]
    elif value.kind in ("array", "regexp", "view"):
        shown = [plain(each, above) for each in content]
    else:
        shown = {name: plain(each, above) for name, each in value.properties.items()}
    above.remove(value)
    return shown


if __name__ == "__main__":
    for name, service in State(sys.argv[1]).services().content.values():
        for field, value in service.properties.items():
            print(f"{name}.{field} = {json.dumps(plain(value, set()))}")
