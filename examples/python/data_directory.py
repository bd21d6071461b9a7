"""Reads the files of a data directory, as docs/internals/log.md has them."""
import glob
import re
import zlib

from values import Reader

# The older formats of manifests and records are read like the newest.
MANIFEST_FORMAT = 2
RECORD_FORMAT = 8
KNOWN_FLAGS = 511


def number(data):
    return int.from_bytes(data, "little")


def demand_format(what, found, known):
    """A newer format must be refused: it would be misread without any error."""
    if found > known:
        raise ValueError(f"{what} has format {found}, and this program reads only up to format {known}")


def read(directory):
    """Returns the chunks of the snapshot, and the records that follow it."""
    with open(f"{directory}/maceken.manifest") as file:
        manifest = file.read()
    demand_format("the directory", int(re.search(r"^format (\d+)$", manifest, re.M)[1]), MANIFEST_FORMAT)
    salt = int(re.search(r"^salt (\d+)$", manifest, re.M)[1])
    pieces = snapshot(directory, salt)
    if pieces:
        demand_format("the state in the snapshot", Reader(pieces[1]).uint(), RECORD_FORMAT)
    first = (number(pieces[0][6:12]), number(pieces[0][12:16])) if pieces else (1, 0)
    return [Reader(chunk) for chunk in pieces[1:]], records(directory, salt, *first)


def snapshot(directory, salt):
    """The beginning, and the chunks."""
    files = sorted(glob.glob(f"{directory}/snapshot-" + "[0-9]" * 10))
    if not files:
        return []
    with open(files[-1], "rb") as file:
        data = file.read()
    demand_format(files[-1], data[3:4].decode("latin1"), "1")
    at, pieces = 0, []
    while at < len(data):
        header = data[at : at + 24]
        payload = data[at + 24 : at + 24 + number(header[20:24])]
        if zlib.crc32(header[8:] + payload, salt) != number(header[4:8]):
            raise ValueError(f"{files[-1]} is damaged at byte {at}")
        if number(header[16:20]) < 3:
            pieces.append(payload)
        at += 24 + len(payload)
    return pieces


def checked_record(data):
    """Returns a reader for the record, unless it is of another format."""
    head = Reader(data[4 + number(data[:4]) :])
    flags = head.uint()
    if flags & 32:
        demand_format("a record", head.uint(), RECORD_FORMAT)
    if flags & ~KNOWN_FLAGS:
        raise ValueError(f"a record has the flags {flags}, of a newer format")
    return Reader(data)


def records(directory, salt, group, skip):
    for path in sorted(glob.glob(f"{directory}/log-*")):
        with open(path, "rb") as file:
            data = file.read()
        if data.startswith(b"MKG"):
            demand_format(path, data[3:4].decode("latin1"), "1")
        for at in (found.start() for found in re.finditer(b"MKG1", data) if found.start() % 8 == 0):
            header = data[at : at + 48]
            payload = data[at + 48 : at + 48 + number(header[12:16])]
            if not payload or number(header[16:20]) != int(path[-10:]) or number(header[24:30]) != group:
                continue
            if zlib.crc32(header[8:], salt) != number(header[4:8]) or zlib.crc32(payload, salt) != number(header[8:12]):
                continue
            group += 1
            reader = Reader(payload)
            while reader.at < len(payload):
                length, _ = reader.uint(), reader.uint()
                append = Reader(reader.take(length))
                while skip == 0 and append.at < length:
                    yield checked_record(append.take(number(append.take(4))))
                skip = max(0, skip - 1)
