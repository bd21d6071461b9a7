/**
 * Goal: when the database of the logs was restored to an earlier time, one command lets all its nodes begin anew with their peers, wherever these are,
 * and no message is taken for an earlier one. Method: two nodes in the database and one with a directory, which send each other messages.
 */
import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import { startNode, type MaceNode } from "maceken";
import { Folder } from "../lib/harness.ts";
import { freePorts } from "../lib/free-ports.ts";
import type { PostgresPair } from "../lib/postgres.ts";
import { until } from "../lib/until.ts";
import { appOf, Recorder, Relay } from "../lib/services.ts";

const desks = appOf({ desk: Recorder, relay: Relay });
type Desks = { desk: Recorder; relay: Relay };

export function testRestored(servers: () => PostgresPair): void {
  const folder = new Folder();

  test("its nodes begin anew with all peers, and new messages arrive", async (t) => {
    const { primary, url: log } = servers();
    const [inner, outer] = await freePorts(2);

    const onNote = (): void => {};
    const running: MaceNode<Desks>[] = [];
    const stopAll = (): Promise<unknown> => Promise.all(running.splice(0).map((node) => node.stop()));
    t.after(stopAll);
    const peers = { inner: `127.0.0.1:${inner}`, outer: `127.0.0.1:${outer}` };
    const startBoth = async (): Promise<MaceNode<Desks>[]> => {
      const listen = `127.0.0.1:${inner}`;
      running.push(await startNode({ app: desks, name: "inner", log, listen, accept: "any", onNote }));
      running.push(await startNode({ app: desks, name: "main", log, peers, onNote }));
      return running;
    };
    await using elsewhere = await startNode({
      app: desks,
      name: "outer",
      data: join(folder.path, "outer"),
      listen: `127.0.0.1:${outer}`,
      accept: "any",
      onNote,
    });
    let [b, a] = (await startBoth()) as [MaceNode<Desks>, MaceNode<Desks>];
    const tell = async (item: string): Promise<void> => {
      await a.client("relay").tell("inner/desk.put", item);
      await a.client("relay").tell("outer/desk.put", item);
    };
    const has = async (node: MaceNode<Desks>, ...items: string[]): Promise<boolean> =>
      JSON.stringify(await node.client("desk").all()) === JSON.stringify(items);
    await tell("1");
    await until("the first message is there", async () => (await has(b, "1")) && (await has(elsewhere, "1")));
    const tables = ["maceken_nodes", "maceken_files", "maceken_pieces"];
    await primary.run(
      `BEGIN; ${tables.map((name) => `CREATE TABLE saved_${name} AS TABLE ${name};`).join(" ")} COMMIT`,
    );
    await tell("2");
    await until(
      "the second message is there",
      async () => (await has(b, "1", "2")) && (await has(elsewhere, "1", "2")),
    );
    await stopAll();
    await primary.run(
      `BEGIN; ${tables.map((name) => `DELETE FROM ${name}; INSERT INTO ${name} SELECT * FROM saved_${name}; DROP TABLE saved_${name};`).join(" ")} COMMIT`,
    );

    const renewed = await folder.run("restore", "--log", log);
    assert.equal(renewed.code, 0, renewed.stderr);
    assert.match(renewed.stdout, /\binner, (?:\w+, )*main\b/);
    assert.match(renewed.stdout, /All effects are paused.*maceken effects resume NAME --log URL --all/);
    for (const name of ["inner", "main"])
      assert.match((await folder.run("status", name, "--log", log)).stdout, /^paused effects +all, /m);
    [b, a] = (await startBoth()) as [MaceNode<Desks>, MaceNode<Desks>];
    await tell("3");
    await until("all peers begin anew", async () => (await has(b, "1", "3")) && (await has(elsewhere, "1", "2", "3")));
  });
}
