/**
 * What a client can make grow in a node, one thing at a time: a real process with a small heap is asked until it says no, or often enough.
 * It must live, say no with 503 and the right code, answer the next moment, and after SIGKILL start again with what it had.
 */
import assert from "node:assert/strict";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { freePorts } from "../lib/free-ports.ts";
import { firstScript } from "../lib/services.ts";
import { NodeProcess, smallHeapMebibytes } from "./node-process.ts";

/** A busy node may take too long to read a request. Its client asks again. */
const unanswered = "no answer";
const program = fileURLToPath(new URL("./hoard.ts", import.meta.url));

export interface Growth {
  readonly name: string;
  /** A service of hoard.ts and its method. */
  readonly message: `${string}/${string}`;
  args(i: number): readonly unknown[];
  key?(i: number): Readonly<Record<string, string>>;
  /** Requests until it is enough, if nobody says no before. */
  readonly most: number;
  /** What may say no. */
  readonly codes?: readonly string[];
  /** A code that has to come: where the handler catches errors, only a refusal shows that something has grown. */
  readonly mustSee?: string;
  /** Its answer comes late or never. */
  readonly waits?: true;
  /** The client never reads its answers. */
  readonly deaf?: true;
  /** All requests reach the node at once, because its process is suspended while they are sent. */
  readonly burst?: true;
  /** Asked of a peer with a heap of the usual size, which asks the node in turn. */
  readonly byPeer?: true;
}

const text = (bytes: number, i: number): string => `${i} ${"x".repeat(bytes)}`;
const [make, measure, send] = [firstScript, firstScript + 1, firstScript + 2];
const full = ["MK_HELD_BACK"];

export const growths: readonly Growth[] = [
  {
    name: "answers of a megabyte that are kept for keys",
    message: "scripted/run",
    args: () => [make, 1_000_000],
    key: (i) => ({ "idempotency-key": `${i}` }),
    most: 250,
    codes: ["MK_KEYS_FULL"],
  },
  {
    name: "short answers that are kept for keys",
    message: "counter/add",
    args: () => [],
    key: (i) => ({ "idempotency-key": `${i} ${"k".repeat(30)}` }),
    most: 100_000,
  },
  {
    name: "sessions of clients that ask once",
    message: "counter/add",
    args: () => [],
    key: (i) => ({ "maceken-session": `session${i} 1 0`, accept: "application/json; maceken-at=p.1.0" }),
    most: 100_000,
    codes: ["MK_KEYS_FULL"],
  },
  { name: "the state", message: "recorder/put", args: (i) => [text(100_000, i)], most: 3_000, codes: full },
  {
    name: "the state, in long texts",
    message: "recorder/put",
    args: (i) => [text(6_000_000, i)],
    most: 60,
    codes: full,
  },
  {
    name: "the state, in small objects",
    message: "recorder/put",
    args: (i) => [Array.from({ length: 2_000 }, (_, at) => ({ id: i, at, tags: [] }))],
    most: 3_000,
    codes: full,
  },
  {
    name: "what a peer sends",
    message: "relay/tell",
    args: (i) => ["hoard/recorder.put", text(50_000, i)],
    most: 6_000,
    codes: ["MK_OUTBOX_FULL"],
    byPeer: true,
  },
  {
    name: "calls that wait",
    message: "scripted/runAfter",
    args: (i) => ["1 h", measure, text(20_000, i)],
    most: 9_000,
    codes: full,
    waits: true,
  },
  {
    name: "deferred messages",
    message: "gate/left",
    args: (i) => [text(20_000, i)],
    most: 9_000,
    codes: full,
    waits: true,
  },
  { name: "timers", message: "clock/schedule", args: (i) => ["1 h", text(20_000, i)], most: 9_000, codes: full },
  {
    name: "effects that hang",
    message: "effects/tell",
    args: (i) => ["hang", text(20_000, i)],
    most: 9_000,
    codes: full,
  },
  {
    name: "outcomes of effects",
    message: "effects/attempt",
    args: () => ["fetch", 500_000],
    most: 600,
    codes: full,
    mustSee: "MK_HELD_BACK",
  },
  {
    name: "messages to itself",
    message: "scripted/run",
    args: (i) => [send, text(20_000, i), 50],
    most: 1_000,
    codes: full,
  },
  { name: "long bodies", message: "scripted/run", args: () => [make, 1, text(10_000_000, 0)], most: 60, codes: full },
  {
    name: "bodies of many small objects",
    message: "scripted/run",
    args: () => [make, 1, Array.from({ length: 2_500_000 }, () => ({}))],
    most: 5,
    codes: ["413"],
  },
  {
    name: "answers that nobody fetches",
    message: "scripted/run",
    args: () => [make, 10_000_000],
    most: 150,
    codes: full,
    deaf: true,
  },
  {
    name: "a burst of requests for large answers",
    message: "scripted/run",
    args: () => [make, 10_000_000],
    most: 60,
    deaf: true,
    burst: true,
  },
  {
    name: "a burst of repetitions of a request with a large answer",
    message: "scripted/run",
    args: () => [make, 10_000_000],
    key: () => ({ "idempotency-key": "same" }),
    most: 60,
    deaf: true,
    burst: true,
  },
];

const atOnce = 16;

/** Answers what became of the requests. */
export async function grow(growth: Growth): Promise<string> {
  const { message, args, key, most, codes = [], mustSee, waits, deaf, burst, byPeer } = growth;
  const root = mkdtempSync(join(tmpdir(), "maceken-memory-"));
  const [port, peerPort, listenPort] = (await freePorts(3)) as [number, number, number];
  const seen = new Map<string, number>();
  /** Of the first request: a repetition of its key gets the same, a day long. */
  let first = "";
  const told = (): string => [...seen].map(([what, count]) => `${what}: ${count}`).join(", ");
  const address = `127.0.0.1:${listenPort}`;
  const options = byPeer === true ? ["--listen", address, "--accept", "any"] : [];
  const start = (): NodeProcess =>
    new NodeProcess({
      program,
      name: "hoard",
      data: join(root, "hoard"),
      port,
      heapMebibytes: smallHeapMebibytes,
      options,
    });
  let node = start();
  const peer =
    byPeer === true
      ? new NodeProcess({
          program,
          name: "peer",
          data: join(root, "peer"),
          port: peerPort,
          options: ["--peer", `hoard=${address}`, "--outbox-quota", "64"],
        })
      : undefined;
  try {
    await node.ready();
    await peer?.ready();
    let next = 0;
    const hasEnough = (): boolean =>
      next >= most || node.exit !== undefined || codes.some((code) => (seen.get(code) ?? 0) > 20);
    const one = async (): Promise<void> => {
      const i = next++;
      if (deaf === true) {
        node.askDeaf(message, args(i), key?.(i));
        await new Promise((resolve) => setTimeout(resolve, 2));
        return;
      }
      const { status, body } = await (peer ?? node).ask(message, args(i), key?.(i));
      if (i === 0) first = body;
      const what =
        status === 503 ? (JSON.parse(body) as { code: string }).code : status === 0 ? unanswered : String(status);
      seen.set(what, (seen.get(what) ?? 0) + 1);
    };
    const worker = async (): Promise<void> => {
      while (!hasEnough()) {
        if (waits !== true) await one();
        // Its answer is not waited for, but the node is not to be flooded either.
        else await Promise.race([one(), new Promise((resolve) => setTimeout(resolve, 50))]);
      }
    };
    if (burst === true) {
      first = (await node.ask(message, args(0), key?.(0))).body;
      node.child.kill("SIGSTOP");
    }
    await Promise.all(Array.from({ length: atOnce }, worker));
    if (burst === true) node.child.kill("SIGCONT");
    await new Promise((resolve) => setTimeout(resolve, 500));
    assert.equal(node.exit, undefined, `the node has ended (${told()}): ${node.stderr.slice(0, 3_000)}`);
    for (const what of seen.keys())
      assert.ok(
        what === "200" || what === unanswered || what === "408" || codes.includes(what),
        `an answer that was not expected (${told()})`,
      );
    if (mustSee !== undefined) assert.ok(seen.has(mustSee), told());
    const { status } = await node.ask("counter/add", []);
    assert.ok(status === 200 || status === 503, `it answers ${status}: ${node.stderr.slice(0, 3_000)}`);
    await node.assertTakesCommands("hang");
    await node.close();
    node = start();
    await node.ready();
    if (key !== undefined)
      assert.equal((await node.ask(message, args(0), key(0))).body, first, "the same answer again");
    const again = await node.ask("counter/add", []);
    assert.ok(again.status === 200 || again.status === 503, `after the next start it answers ${again.status}`);
    await new Promise((resolve) => setTimeout(resolve, 500));
    assert.equal(node.exit, undefined, `it started again, and ended: ${node.stderr.slice(0, 3_000)}`);
    return told();
  } finally {
    await Promise.all([node.close(), peer?.close()]);
    rmSync(root, { recursive: true, force: true });
  }
}
