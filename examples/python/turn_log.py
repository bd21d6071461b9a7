"""
Prints the turns in the log of a node, and the messages that they sent: python3 turn_log.py DIRECTORY. Written from
docs/internals/state-format.md.
"""
import sys

from data_directory import number, read
from values import Reader


def turns(directory):
    chunks, records = read(directory)
    peers, names = peers_in(chunks), []
    for reader in records:
        yield record(reader, peers, names)


def peers_in(chunks):
    """The names of the peers in a snapshot, by their index in records."""
    peers = {}
    for reader in chunks[1:]:
        is_last, _ = reader.byte(), reader.uint()
        for _ in range(reader.uint()):
            name, *_ = (reader.string() for _ in range(3))
            peers[reader.uint() - 1] = name
            _, _, blocks = reader.uint(), reader.uint(), reader.uint()
            for _ in range(blocks * 4):
                reader.uint()
            for _ in range(reader.uint()):
                reader.take(reader.uint())
        if is_last == 1:
            break
    return peers


def record(reader, peers, names):
    """Returns turn, what ran, the peer whose message was consumed, and the messages sent."""
    reader.take(number(reader.take(4)))  # what changed in the heap
    flags = reader.uint()
    if flags & 32:
        reader.uint()  # the format, which `read` has checked
    turn, _ = reader.uint(), reader.uint()
    if flags & 8:
        reader.uint()
    if flags & 16:
        reader.take(8)
    for _ in range(reader.uint() if flags & 4 else 0):
        index = reader.uint() // 2
        peers[index], *_ = (reader.string() for _ in range(3))
    consumed = peers.get(reader.uint()) if flags & 1 else None
    sent = [(peers.get(reader.uint()), reader.take(reader.uint())) for _ in range(reader.uint() if flags & 2 else 0)]
    for _ in range(reader.uint() * 2 if flags & 128 else 0):
        reader.uint()
    if flags & 64:
        event = reader.byte()
        if event == 1:
            reader.byte()
        elif event in (2, 4):
            reader.string(), reader.string()
    what = ""
    if flags & 256:
        known = reader.uint()
        if known == 0:
            place = reader.uint()
            names[place:] = [reader.string()]
            known = place + 1
        what = names[known - 1]
    return turn, what, consumed, sent


def words(content):
    reader = Reader(content)
    kind = reader.byte() & 127  # 128 marks a long name
    if kind == 3:
        return f"{reader.string()} failed: {reader.value()!r}"
    call = reader.uint()
    if kind == 2:
        return f"call {call} {'returned' if reader.byte() else 'failed:'} {reader.value()!r}"
    return f"call {call} {reader.string()}.{reader.string()}{reader.value()!r}"


if __name__ == "__main__":
    for turn, what, consumed, sent in turns(sys.argv[1]):
        print(f"{turn}  {what}{f'  from {consumed}' if consumed else ''}")
        for peer, content in sent:
            print(f"    -> {peer}: {words(content)}")
