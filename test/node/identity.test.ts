/**
 * Goal: nodes know each other by their keys (faults 31 and 25): pinned at first contact with the configured address or given
 * beforehand, never changed in silence, strangers and plain text turned away. Method: real nodes on loopback, on real TLS.
 */
import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { connect as connectPlain } from "node:net";
import { join } from "node:path";
import { describe, it } from "node:test";
import { connect as connectTls } from "node:tls";
import type { MaceNode } from "#maceken/index.js";
import type { Note } from "#maceken/kernel/contract/kernel-effect.js";
import { nodeInternals } from "#maceken/node/node.js";
import { nodeKey } from "#maceken/cli/run/key.js";
import { freePorts } from "../lib/free-ports.ts";
import { scratchDirectory } from "../lib/scratch.ts";
import { anyPort, started, type StartOptions } from "../lib/started-node.ts";
import { until } from "../lib/until.ts";
import { appOf, Recorder, Relay } from "../lib/services.ts";

const root = scratchDirectory("node-identity");

const echoApp = appOf({ recorder: Recorder, relay: Relay });
const notes: Note[] = [];

async function start(name: string, options: StartOptions<{ recorder: Recorder; relay: Relay }> = {}) {
  const usual = { name, data: join(root, name), listen: anyPort, onNote: (note: Note) => void notes.push(note) };
  return (await started(echoApp, { ...usual, ...options })).node;
}
const address = (node: MaceNode<any>): string => `127.0.0.1:${node.address.listen!.port}`;
const channel = (node: MaceNode<any>, peer: string) => nodeInternals(node).kernel.view.channels.get(peer);
const noted = (code: string): boolean => notes.some((note) => note.code === code);

describe("peers", () => {
  it("F31: are pinned at first contact, by a key that is the node's for good, and talk across restarts", async () => {
    notes.length = 0;
    let bank = await start("bank", { accept: "any" });
    let shop = await start("shop", { peers: { bank: address(bank) } });
    assert.equal(await shop.client("relay").forward("bank/recorder.echo", "one"), "one");
    assert.equal(channel(shop, "bank")!.key, bank.key);
    assert.equal(channel(bank, "shop")!.key, shop.key);
    assert.ok(
      notes.some(
        ({ level, message }) => level === "warn" && message.includes("first time") && message.includes(bank.key),
      ),
      "loudly",
    );
    const keys = [bank.key, shop.key];
    await bank.stop();
    await shop.stop();
    bank = await start("bank", { peers: { shop: `#${shop.key}` } });
    shop = await start("shop", { peers: { bank: `${address(bank)}#${bank.key}` } });
    assert.deepEqual([bank.key, shop.key], keys);
    assert.equal(await shop.client("relay").forward("bank/recorder.echo", "two"), "two");
    await bank.stop();

    // Another node at the same place.
    notes.length = 0;
    const thief = await start("bank", { data: join(root, "thief"), accept: "any" });
    await shop.stop();
    shop = await start("shop", { peers: { bank: address(thief) } });
    const lost = shop.client("relay").forward("bank/recorder.echo", "three");
    await until("the other key is noticed", () => noted("MK_PEER_KEY_CHANGED"));
    assert.equal(channel(shop, "bank")!.key, keys[0]);
    assert.equal(nodeInternals(thief).kernel.view.counters.received, 0);
    const gone = await nodeInternals(shop).operate({ kind: "forgetPeer", peer: "bank" });
    assert.ok(gone.ok);
    await assert.rejects(lost, { code: "MK_PEER_LOST" });
    assert.equal(await shop.client("relay").forward("bank/recorder.echo", "four"), "four");
    assert.equal(channel(shop, "bank")!.key, thief.key);
  });

  it("can be given keys that were made before the first start; none is ever replaced", async () => {
    notes.length = 0;
    const [anna, ben] = [join(root, "anna"), join(root, "deep/ben")];
    const made = await nodeKey(anna);
    assert.deepEqual([made.isNew, await nodeKey(anna)], [true, { key: made.key, isNew: false }]);
    const { key } = await nodeKey(ben);

    const first = await start("anna", { peers: { ben: `#${key}` } });
    const second = await start("ben", { data: ben, peers: { anna: `${address(first)}#${made.key}` } });
    assert.deepEqual([first.key, second.key], [made.key, key]);
    assert.equal(await second.client("relay").forward("anna/recorder.echo", "hello"), "hello");
    assert.deepEqual(
      notes.filter(({ level }) => level === "warn"),
      [],
    );
    assert.deepEqual(await nodeKey(anna), { key: made.key, isNew: false }, "also while the node runs");
    await second.stop();
    await first.stop();

    writeFileSync(join(root, "precious.txt"), "mine");
    await assert.rejects(nodeKey(root), { code: "MK_DIRECTORY_FOREIGN" });
    const harmed = join(root, "harmed");
    await nodeKey(harmed);
    writeFileSync(join(harmed, "maceken.identity"), "nonsense");
    await assert.rejects(nodeKey(harmed), { code: "MK_IDENTITY_MISSING" });
    await assert.rejects(start("harmed"), { code: "MK_IDENTITY_MISSING" });
    assert.equal(readFileSync(join(harmed, "maceken.identity"), "utf8"), "nonsense");
  });

  it("F31: with a key in the configuration that they do not have are refused", async () => {
    notes.length = 0;
    const right = await start("right", { accept: "any" });
    const other = await start("other");
    const left = await start("left", { peers: { right: `${address(right)}#${other.key}` } });
    const asked = left
      .client("relay")
      .forward("right/recorder.echo", "x")
      .catch((error: unknown) => error);
    await until("the wrong key is noticed", () => noted("MK_PEER_KEY_CHANGED"));
    assert.equal(channel(left, "right")!.key, "");
    for (const node of [left, other, right]) await node.stop();
    assert.equal(((await asked) as { code: string }).code, "MK_CLIENT_STOPPED");
  });

  it("that nobody can vouch for are turned away, and told how to be let in", async () => {
    notes.length = 0;
    const listen = `127.0.0.1:${(await freePorts(1))[0]}`;
    const host = await start("host", { listen, peers: { guest: null } });
    const guest = await start("guest", { peers: { host: listen } });
    const asked = guest
      .client("relay")
      .forward("host/recorder.echo", "x")
      .catch((error: unknown) => error);
    await until("the guest is turned away", () => noted("MK_PEER_UNPINNED"));
    assert.ok(
      notes.some(({ message }) => message.includes(guest.key)),
      "its key is named, to be listed",
    );
    assert.ok(
      notes.some(({ fields }) =>
        String((fields as { remedy?: string } | undefined)?.remedy).includes(`--peer guest#${guest.key}`),
      ),
      "as the option takes it",
    );
    await host.stop();
    await start("host", { listen, peers: { guest: `#${guest.key}` } });
    assert.equal(await asked, "x");
  });

  it("that call each other by other names than they do themselves understand each other", async () => {
    const first = await start("first", { accept: "any" });
    const second = await start("second", { peers: { primus: address(first) } });
    assert.equal(await second.client("relay").forward("primus/recorder.echo", "salve"), "salve");
    assert.equal(channel(second, "primus")!.key, first.key);
  });
});

describe("the port of a node", () => {
  it("F25: turns away whatever is no node, and goes on", async () => {
    notes.length = 0;
    const host = await start("fort", { accept: "any" });
    const { port } = host.address.listen!;
    const ended = (socket: ReturnType<typeof connectPlain>): Promise<void> =>
      new Promise((resolve) => {
        socket.on("error", () => {});
        socket.on("close", () => resolve());
        socket.resume();
      });
    const plain = [
      "GET / HTTP/1.1\r\n\r\n",
      Buffer.from([0x16, 3, 1, 2, 0, 1, 0, 1, 252]),
      Buffer.alloc(4096, 0xff),
    ].map((bytes) => {
      const socket = connectPlain(port, "127.0.0.1", () => socket.write(bytes));
      return socket;
    });
    // TLS, but older, without a key, or with another protocol.
    const encrypted = ([{ maxVersion: "TLSv1.2" }, {}, { ALPNProtocols: ["h2"] }] as const).map((options) =>
      connectTls({ host: "127.0.0.1", port, rejectUnauthorized: false, ...options }),
    );
    await Promise.all([...plain, ...encrypted].map(ended));
    assert.equal(notes.length, 1, "knocking does not fill the log");
    assert.match(
      String((notes[0]!.fields as { address?: unknown }).address),
      /^127\.0\.0\.1:\d+$/,
      "who it was is said",
    );
    assert.equal(nodeInternals(host).kernel.view.channels.size, 0);
    const guest = await start("visitor", { peers: { fort: address(host) } });
    assert.equal(await guest.client("relay").forward("fort/recorder.echo", "still here"), "still here");
  });

  it("says nothing of those that connect and go away again, whenever they do", async () => {
    notes.length = 0;
    const host = await start("calm", { accept: "any" });
    const { port } = host.address.listen!;
    const hello = Buffer.from([0x16, 3, 1, 0, 200, 1, 0]);
    const ways: ((socket: ReturnType<typeof connectPlain>) => void)[] = [
      (socket) => socket.end(),
      (socket) => socket.resetAndDestroy(),
      (socket) => socket.write(hello, () => socket.resetAndDestroy()),
      (socket) => socket.end(hello),
    ];
    for (const goAway of ways) {
      const socket = connectPlain(port, "127.0.0.1", () => goAway(socket));
      await new Promise((closed) =>
        socket
          .on("error", () => {})
          .on("close", closed)
          .resume(),
      );
    }
    // One that is no node is noted after them: by then theirs would have come.
    const stranger = connectPlain(port, "127.0.0.1", () => stranger.write("GET / HTTP/1.1\r\n\r\n"));
    await new Promise((closed) =>
      stranger
        .on("error", () => {})
        .on("close", closed)
        .resume(),
    );
    await until("the stranger is noted", () => noted("MK_FRAME_MALFORMED"));
    assert.deepEqual(
      notes.map(({ message }) => message),
      ["a connection is not TLS 1.3 between nodes: http request"],
    );
  });

  it("says who is refused, and where it came from", async () => {
    notes.length = 0;
    const host = await start("choosy", { peers: {} });
    const guest = await start("uninvited", { peers: { choosy: address(host) } });
    guest
      .client("relay")
      .forward("choosy/recorder.echo", "x")
      .catch(() => {});
    await until("the guest is refused", () =>
      notes.some(({ code, message }) => code === "MK_PEER_REFUSED" && message.includes("not listed")),
    );
    const { fields } = notes.find(
      ({ code, message }) => code === "MK_PEER_REFUSED" && message.includes("uninvited is not listed"),
    )!;
    assert.match(String((fields as { address?: unknown }).address), /^127\.0\.0\.1:\d+$/);
    assert.equal((fields as { connection?: unknown }).connection, undefined);
  });

  it("takes plain text only where that was asked for, and then only on loopback", async () => {
    await assert.rejects(start("open", { listen: "0.0.0.0:0", insecurePlaintext: true }), {
      code: "MK_USAGE",
      message: /loopback/,
    });
    const left = await start("plain-left", { accept: "any", insecurePlaintext: true });
    const right = await start("plain-right", { peers: { "plain-left": address(left) }, insecurePlaintext: true });
    assert.equal(await right.client("relay").forward("plain-left/recorder.echo", "in the clear"), "in the clear");
  });
});
