/**
 * Goal: nodes on two machines that reach their database through a local socket find each other, or say why they cannot. Method: two network
 * namespaces with a cable between them. Each also has a bridge with the same address as the other's, and a network that leads nowhere.
 */
import assert from "node:assert/strict";
import { execFile, execFileSync } from "node:child_process";
import { chmodSync } from "node:fs";
import { after, before, describe, test, type TestContext } from "node:test";
import { promisify } from "node:util";
import { Folder, type Started } from "../../lib/harness.ts";
import { findPostgres, PostgresServer } from "../../lib/postgres.ts";
import { scratchDirectory } from "../../lib/scratch.ts";
import { Talker } from "../../lib/services.ts";
import { canSplit } from "../../lib/split-machine.ts";
import { until } from "../../lib/until.ts";

const skip =
  findPostgres() === undefined ? "PostgreSQL is not installed" : !canSplit() && "there are no network namespaces";
const ip = (command: string): void => void execFileSync("ip", command.split(" "));

describe("two machines with a local socket to the database", { skip }, () => {
  let server: PostgresServer;
  let sites = 0;
  const folder = new Folder();
  folder.writeApp("talker.ts", { talker: Talker });
  const sockets = scratchDirectory("sockets");
  chmodSync(sockets, 0o777);
  before(async () => {
    server = await PostgresServer.create({ fsync: "off", unix_socket_directories: sockets });
  });
  after(() => server?.remove());

  /** Starts a on the first machine and b on the second. `addresses`: for each interface of machine 1 or 2; "cable" joins them. */
  async function startBoth(
    t: TestContext,
    addresses: (machine: number) => Record<string, string>,
    options: readonly string[],
  ) {
    const schema = `site${++sites}`;
    await server.run(`CREATE SCHEMA ${schema}`);
    const log = `postgres://postgres@/postgres?host=${sockets}&port=${server.port}&copies=1&options=-csearch_path%3D${schema}`;
    const spaces = [1, 2].map((machine) => `mk-${process.pid}-${schema}-${machine}`);
    const nodes: Started[] = [];
    t.after(async () => {
      await Promise.all(nodes.map((node) => node.kill("SIGKILL")));
      for (const space of spaces) ip(`netns del ${space}`);
    });
    for (const space of spaces) ip(`netns add ${space}`);
    for (const [at, space] of spaces.entries())
      for (const name of Object.keys(addresses(at + 1)).filter((name) => name !== "cable")) {
        ip(`-n ${space} link add ${name} type veth peer name ${name}-end`);
        ip(`-n ${space} link set ${name}-end up`);
      }
    ip(`link add cable netns ${spaces[0]} type veth peer name cable netns ${spaces[1]}`);
    for (const [at, space] of spaces.entries()) {
      ip(`-n ${space} link set lo up`);
      for (const [name, address] of Object.entries(addresses(at + 1))) {
        ip(`-n ${space} addr add ${address} dev ${name}${address.includes(":") ? " nodad" : ""}`);
        ip(`-n ${space} link set ${name} up`);
      }
    }
    for (const [at, [name, peer]] of (["ab", "ba"] as const).entries()) {
      const args = ["run", "talker.ts", "--name", name!, "--peer", peer!, "--log", log, "--http", "8080", ...options];
      nodes.push(folder.start(args, { TMPDIR: folder.path }, ["ip", "netns", "exec", spaces[at]!]));
      await nodes[at]!.url();
    }
    const post = async (at: number, method: string, ...args: unknown[]): Promise<string> => {
      const request = { method: "POST", headers: { "content-type": "application/json" }, body: JSON.stringify(args) };
      const script = `fetch("http://127.0.0.1:8080/talker/${method}", ${JSON.stringify(request)}).then((r) => r.text()).then(console.log)`;
      return (await promisify(execFile)("ip", ["netns", "exec", spaces[at]!, process.execPath, "-e", script])).stdout;
    };
    return { nodes, post };
  }

  const manyInterfaces = (machine: number): Record<string, string> => ({
    docker0: "172.17.0.1/16",
    nowhere: `198.18.1.${machine}/24`,
    cable: `198.18.2.${machine}/24`,
  });
  const onlyIPv6 = (machine: number): Record<string, string> => ({
    docker0: "172.17.0.1/16",
    cable: `fd00:77::${machine}/64`,
  });

  for (const [what, addresses, listen] of [
    ["of several interfaces only the last connects them", manyInterfaces, "0.0.0.0:7101"],
    ["only IPv6 connects them", onlyIPv6, "[::]:7101"],
  ] as const)
    test(`with --listen ${listen} they talk, although ${what}`, async (t) => {
      const { nodes, post } = await startBoth(t, addresses, ["--listen", listen]);
      const notes = (): string => nodes.map(({ stderr }) => stderr).join("");
      await until("a takes the request", async () => /^\d/.test(await post(0, "tell", "b")), notes);
      await until("b hears a", async () => /"heard":\[\d/.test(await post(1, "look")), notes);
      assert.doesNotMatch(notes(), /MK_PEER_KEY|MK_FRAME_MALFORMED|loopback/);
    });

  test("without --listen they stay on loopback, and both name that as the cause", async (t) => {
    const { nodes } = await startBoth(t, manyInterfaces, []);
    const [a, b] = nodes as [Started, Started];
    await a.until(
      /b runs on another machine \(198\.18\.1\.2\) and listens only on loopback[^]*--listen 0\.0\.0\.0:PORT/,
      "stderr",
    );
    await b.until(
      /a runs on another machine \(198\.18\.1\.1\) and listens only on loopback[^]*--listen 0\.0\.0\.0:PORT/,
      "stderr",
    );
  });
});
