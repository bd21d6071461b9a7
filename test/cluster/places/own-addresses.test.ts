/** Goal: a node publishes addresses that other machines can reach, and a peer dials them in a useful order. Method: tables of made-up machines. */
import assert from "node:assert/strict";
import type { networkInterfaces } from "node:os";
import { test } from "node:test";
import { dialOrder, isOnForeignLoopback, ownAddresses, publishedHost } from "#maceken/node/discovery/own-addresses.js";

type Interfaces = Readonly<Record<string, readonly string[]>>;

function addressesOf(interfaces: Interfaces, known?: string): string[] {
  const all = Object.entries({ lo: ["127.0.0.1", "::1"], ...interfaces });
  const list = Object.fromEntries(all.map(([name, addresses]) => [name, addresses.map((address) => ({ address }))]));
  return ownAddresses(known, (() => list) as typeof networkInterfaces);
}

const docker: Interfaces = { docker0: ["172.17.0.1"], eth0: ["fe80::1", "2001:db8::7", "192.0.2.7"] };
const onlyIPv6: Interfaces = { eth0: ["fe80::1", "2001:db8::7"] };

test("a node publishes the most promising address on which it listens, and the others beside it", () => {
  const cases: readonly (readonly [Interfaces, listen: string, published: string, towardsDatabase?: string])[] = [
    [docker, "0.0.0.0", "192.0.2.7 172.17.0.1"],
    [docker, "0.0.0.0", "192.0.2.7 172.17.0.1", "127.0.0.1"],
    [docker, "0.0.0.0", "192.0.2.7 172.17.0.1", "2001:db8::7"],
    [docker, "0.0.0.0", "172.17.0.1 192.0.2.7", "172.17.0.1"],
    [docker, "::", "192.0.2.7 2001:db8::7 172.17.0.1", "::1"],
    [docker, "::0", "2001:db8::7 192.0.2.7 172.17.0.1", "2001:db8::7"],
    [docker, "192.0.2.7", "192.0.2.7"],
    [docker, "shop.internal", "shop.internal"],
    [docker, "127.0.0.1", "127.0.0.1 192.0.2.7 2001:db8::7 172.17.0.1"],
    [onlyIPv6, "::", "2001:db8::7"],
    [onlyIPv6, "0.0.0.0", "127.0.0.1 2001:db8::7"],
    [{}, "0.0.0.0", "127.0.0.1"],
    [{}, "::", "127.0.0.1"],
  ];
  for (const [interfaces, listen, published, known] of cases) {
    const { host, others } = publishedHost(listen, addressesOf(interfaces, known));
    assert.equal([host, ...others].join(" "), published, `${listen} on ${JSON.stringify(interfaces)}`);
  }
});

test("a process that may not list its interfaces offers the address from which it reaches the database", () => {
  const forbidden = (): never => assert.fail("EAFNOSUPPORT");
  assert.deepEqual([ownAddresses("192.0.2.7", forbidden), ownAddresses("127.0.0.1", forbidden)], [["192.0.2.7"], []]);
});

test("addresses that this machine has too are dialled last, and those of a node on loopback never", () => {
  const own = addressesOf(docker);
  assert.deepEqual(dialOrder({ host: "172.17.0.1", others: ["192.0.2.8"] }, own), ["192.0.2.8", "172.17.0.1"]);
  assert.deepEqual(dialOrder({ host: "127.0.0.1", others: ["192.0.2.8"] }, own), ["127.0.0.1"]);
});

test("loopback counts as that of another machine only if the addresses show it", () => {
  const own = addressesOf(docker);
  assert.equal(isOnForeignLoopback({ host: "127.0.0.1", others: ["192.0.2.8", "172.17.0.1"] }, own), true);
  assert.equal(isOnForeignLoopback({ host: "127.0.0.1", others: own }, own), false);
  assert.equal(isOnForeignLoopback({ host: "127.0.0.1", others: [] }, own), false);
  assert.equal(isOnForeignLoopback({ host: "127.0.0.1", others: ["192.0.2.7"] }, []), false);
  assert.equal(isOnForeignLoopback({ host: "192.0.2.8", others: ["192.0.2.9"] }, own), false);
});
