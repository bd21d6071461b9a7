/**
 * Goal: whichever part of the network fails between a node, its standby, its database and its clients, each answered request is there once, and
 * a node that another has replaced answers nothing more. Method: two machines with networks of their own, whose cables are cut under load.
 */
import assert from "node:assert/strict";
import { mkdirSync } from "node:fs";
import { join } from "node:path";
import { after, before, test } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import { call, Folder, type Started } from "../lib/harness.ts";
import type { PostgresPair } from "../lib/postgres.ts";
import { type Cable, SplitMachine } from "../lib/split-machine.ts";
import { ledger } from "./nodes.ts";

const port = 8080;

interface Split {
  readonly database: Cable;
  readonly clients: Cable;
  /** Whether the other machine has to take over. */
  readonly moves: boolean;
}

const splits: Readonly<Record<string, Split>> = {
  "from its database": { database: "away", clients: "connected", moves: true },
  "from its clients": { database: "connected", clients: "away", moves: false },
  "from both": { database: "away", clients: "away", moves: true },
  "from its database, one way only": { database: "deaf", clients: "connected", moves: true },
};

export function testSplits(servers: () => PostgresPair): void {
  const folder = new Folder();
  folder.write("ledger.ts", ledger);
  const machines: SplitMachine[] = [];
  before(() => void machines.push(new SplitMachine("a"), new SplitMachine("b")));
  after(() => machines.forEach((machine) => machine.remove()));

  const start = async (machine: SplitMachine, name: string): Promise<Started> => {
    const { primary, replica } = servers();
    const hosts = await Promise.all([primary, replica].map((server) => machine.forward(server.port)));
    const TMPDIR = join(folder.path, machine.clients.there);
    mkdirSync(TMPDIR, { recursive: true });
    const log = `postgres://postgres@${hosts.join(",")}/postgres?sslmode=disable`;
    const http = `${machine.clients.there}:${port}`;
    return folder.start(
      ["run", "ledger.ts", "--name", name, "--log", log, "--http", http, "--public"],
      { TMPDIR },
      machine.prefix,
    );
  };

  for (const [what, { database, clients, moves }] of Object.entries(splits))
    test(`an owner that is cut off ${what}`, async (t) => {
      const [one, two] = machines as [SplitMachine, SplitMachine];
      const name = `split-${what.replaceAll(/\W+/g, "-")}`;
      const owner = await start(one, name);
      await owner.url();
      const standby = await start(two, name);
      t.after(() => Promise.all([owner.kill("SIGKILL"), standby.kill("SIGKILL")]));
      await standby.until(/this process is a standby/, "stderr");
      const answered: string[] = [];
      let isOver = false;
      t.after(() => (isOver = true));
      const drive = Array.from({ length: 8 }, async (_, client) => {
        for (let at = 0; !isOver; at++) {
          const id = `${client} ${at}`;
          for (const machine of [one, two]) {
            const url = `http://${machine.clients.there}:${port}`;
            const answer = await Promise.race([
              call(url, "/ledger/add", id).then(
                ({ status }) => status,
                () => 0,
              ),
              delay(500, 0),
            ]);
            if (answer === 200) answered.push(id);
          }
        }
      });
      await delay(300);
      one.database.set(database);
      one.clients.set(clients);
      if (moves) await standby.url();
      else await delay(2_000);
      one.database.set("connected");
      one.clients.set("connected");
      if (moves) assert.match((await owner.ended).stderr, /^MK_LOG_TAKEN_OVER: /m);
      else assert.equal(standby.stdout, "", "nobody takes over from an owner that its database can reach");
      const before = answered.length;
      while (answered.length <= before) await delay(20);
      isOver = true;
      await Promise.all(drive);
      const now = moves ? two : one;
      const { body: seen } = await call(`http://${now.clients.there}:${port}`, "/ledger/all");
      assert.equal(new Set(seen).size, seen.length, "nothing is done twice");
      assert.deepEqual(
        answered.filter((id) => !seen.includes(id)),
        [],
        "what was answered is there",
      );
    });
}
