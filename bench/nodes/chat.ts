/** The node of `npm run bench -- streams`, as a process. Its argument is the data directory. It needs `--expose-gc`. */
import { setTimeout as delay } from "node:timers/promises";
import { app, effect, type EffectContext, type Messages, Service, startNode } from "maceken";
import { obey } from "../lib/obey.ts";
import { sharedClockMs, token, tokenMs } from "../programs/tokens.ts";

/** When each token of the last answers was yielded, by conversation. */
const yieldedMs: Record<string, number[]> = {};

const effects = {
  /** Stands for a model: it yields tokens at a steady rate, and catches up after a delay. */
  model: effect(
    async function* (_: EffectContext, key: string, tokens: number) {
      const times: number[] = [];
      yieldedMs[key] = times;
      for (const beginMs = sharedClockMs(); times.length < tokens;) {
        const aheadMs = beginMs + times.length * tokenMs - sharedClockMs();
        if (aheadMs > 0) await delay(aheadMs);
        times.push(sharedClockMs());
        yield token;
      }
    },
    { concurrency: 1_000 },
  ),
};

class Chat extends Service<typeof effects> {
  static readonly messages: Messages<Chat> = { open: true, add: true, answer: true, view: { readOnly: true } };
  history: string[] = [];
  draft = "";

  open(messages: number): void {
    this.history = Array.from({ length: messages }, (_, number) => `message ${number} `.padEnd(400, "of some words "));
    this.draft = "";
  }
  add(): void {
    this.draft += token;
  }
  async answer(tokens: number): Promise<void> {
    for await (const text of this.turn.outside("model", this.turn.self.service, tokens)) this.draft += text;
  }
  view(): { history: string[]; draft: string } {
    return { history: this.history, draft: this.draft };
  }
}

const chats = app({ version: 1 })
  .keyed("chats/:key", Chat as new (key: string) => Chat, { wasUnnamed: true })
  .http({ exactPaths: false })
  .outside(effects);
export type Chats = typeof chats;

export interface ChatUsage {
  readonly processorMs: number;
  readonly logBytes: number;
  readonly listeners: number;
}

const node = await startNode({ app: chats, name: "chat", data: process.argv[2]!, http: "127.0.0.1:0", slowTurnMs: 0 });

obey({
  port: () => node.address.http!.port,
  async open({ keys, messages }: { keys: string[]; messages: number }): Promise<void> {
    for (let from = 0; from < keys.length; from += 500)
      await Promise.all(keys.slice(from, from + 500).map((key) => node.client("chats")(key).open(messages)));
  },
  /** The answers begin spread over a second. Returns the times of their tokens. */
  async answer({ keys, tokens }: { keys: string[]; tokens: number }): Promise<number[][]> {
    await Promise.all(
      keys.map((key, at) => delay((at * 1_000) / keys.length).then(() => node.client("chats")(key).answer(tokens))),
    );
    return keys.map((key) => yieldedMs[key]!);
  },
  async usage(): Promise<ChatUsage> {
    const metrics = await (await node.admin(new Request("http://localhost/metrics"))).text();
    const metric = (name: string): number => Number(new RegExp(`^maceken_${name} (.*)`, "m").exec(metrics)?.[1]);
    const { user, system } = process.cpuUsage();
    return {
      processorMs: (user + system) / 1_000,
      logBytes: metric("log_bytes_total"),
      listeners: metric("live_listeners"),
    };
  },
  heapBytes(): number {
    globalThis.gc!();
    return process.memoryUsage().heapUsed;
  },
  exit: () => node.stop(),
});
