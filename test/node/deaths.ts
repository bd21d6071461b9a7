/**
 * Real processes under load take a node over from each other, and kill themselves at a step of the hand-over (mortal-node.ts). Whoever is left has to go
 * on, and nothing that was answered may be lost or done twice.
 */
import assert from "node:assert/strict";
import { type ChildProcess, fork } from "node:child_process";
import { once } from "node:events";
import { setTimeout as delay } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { post } from "../lib/post.ts";

type Side = "old" | "new";
export type Death = readonly [dies: Side, step: string, isLeft: Side | undefined];

/** `where`: a data directory, or the URL of a database. The processes take the ports in turn, so that one port is for a hand-over on one machine. */
export async function dieAt(
  deaths: readonly Death[],
  where: string,
  ports: readonly number[],
  hosting: "server" | "own port" = "own port",
): Promise<void> {
  const children: ChildProcess[] = [];
  const start = (step = ""): ChildProcess => {
    const port = ports[children.length % ports.length];
    const version = children.length + 1;
    const program = fileURLToPath(new URL("mortal-node.ts", import.meta.url));
    const child = fork(program, [where, String(port), String(version), step, hosting]);
    children.push(child);
    return child;
  };
  try {
    await survive(deaths, start, ports);
  } finally {
    for (const child of children) child.kill("SIGKILL");
  }
}

async function survive(
  deaths: readonly Death[],
  start: (step?: string) => ChildProcess,
  ports: readonly number[],
): Promise<void> {
  const ready = (child: ChildProcess): Promise<unknown> =>
    Promise.race([
      once(child, "message"),
      once(child, "exit").then(([code, signal]) => assert.fail(`it ended with ${code ?? signal}, and was never ready`)),
    ]);
  /** Where the last request was answered. A request is never repeated. */
  let place = 0;
  const ask = async (method: string, ...args: unknown[]): Promise<unknown> => {
    const at = place;
    try {
      const response = await post(`http://127.0.0.1:${ports[at]}/list/${method}`, args);
      if (!response.ok) throw new Error(await response.text());
      return await response.json();
    } catch (error) {
      if (at === place) place = (place + 1) % ports.length;
      throw error;
    }
  };

  const answered: string[] = [];
  let isOver = false;
  const clients = Array.from({ length: 4 }, async (_, client) => {
    for (let at = 0; !isOver; at++) {
      const item = `${client} ${at}`;
      await ask("put", item).then(
        () => answered.push(item),
        () => delay(5),
      );
    }
  });
  let current = start();
  await ready(current);
  try {
    for (const [dies, step, isLeft] of deaths) {
      const what = `the ${dies} process dies when it ${step}`;
      if (dies === "old") current.send(step);
      const next = start(dies === "new" ? step : "");
      const [dying, other] = dies === "old" ? [current, next] : [next, current];
      const hasEnded = once(other, "exit");
      const [, signal] = (await once(dying, "exit")) as [number | null, string | null];
      assert.equal(signal, "SIGKILL", what);
      if (isLeft === undefined) {
        const [code] = await hasEnded;
        assert.notEqual(code, 0, `${what}, and the other one reports no failure`);
        current = start();
        await ready(current);
      } else current = other;
      const { length } = answered;
      while (answered.length < length + 5) {
        assert.ok(current.exitCode === null && current.signalCode === null, `${what}, and nobody is left`);
        await delay(5);
      }
    }
  } finally {
    isOver = true;
  }
  await Promise.all(clients);
  current.kill("SIGKILL");
  await once(current, "exit");
  const last = start();
  await ready(last);
  let all: string[] | undefined;
  while (all === undefined) {
    assert.equal(last.exitCode, null);
    all = (await ask("all").catch(() => undefined)) as string[] | undefined;
  }
  assert.equal(new Set(all).size, all.length, "nothing is there twice");
  assert.deepEqual(
    answered.filter((item) => !all.includes(item)),
    [],
    "all that was answered is there",
  );
}
