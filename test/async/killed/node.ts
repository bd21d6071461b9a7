/**
 * One node with a handler of thirty awaits, which kills itself with SIGKILL as soon as the log holds the next few steps of it: between two records. Told by one JSON argument;
 * prints its answer when the handler has one.
 */
import { app, Service, startNode, type Messages } from "maceken";
import { nodeInternals } from "../../lib/bundled-internals.ts";

const effects = { label: ([n]: [n: number]) => `label ${n}` };

class Thirty extends Service<typeof effects> {
  static readonly messages: Messages<Thirty> = { run: true, one: true, slow: true };
  readonly log: string[] = [];
  asked = 0;

  one(n: number): number {
    this.asked++;
    return n + 1;
  }
  async slow(n: number): Promise<number> {
    this.asked++;
    await this.turn.sleep(1);
    return n + 1;
  }
  /** Six rounds of five. */
  async run(): Promise<string[]> {
    let n = 0;
    for (const kind of ["a", "b", "c", "d", "e", "f"]) {
      const round = { kind, from: n };
      n = await this.turn.send(this.one, n);
      this.log.push(`${kind} one ${n}`);
      try {
        n = await this.turn.send(this.slow, n);
        this.log.push(`${kind} slow ${n}`);
        if (kind === "c") throw new RangeError("c");
      } catch (error) {
        this.log.push((error as Error).message);
      } finally {
        await this.turn.sleep(1);
        this.log.push(`${kind} slept`);
      }
      const [label, m] = await Promise.all([this.turn.outside("label", n), this.turn.send(this.one, n)]);
      n = m;
      this.log.push(`${kind} ${label} ${n}`);
      await this.turn.sleep(0);
      this.log.push(`${kind} ends, from ${round.from}`);
    }
    return this.log;
  }
}

const { data, steps } = JSON.parse(process.argv[2]!) as {
  readonly data: string /** 0: does not die. */;
  readonly steps: number;
};
const node = await startNode({
  app: app({ version: 1 })
    .service("thirty", () => new Thirty())
    .outside(effects),
  name: "n",
  data,
});
const { kernel, submit } = nodeInternals(node);
const thirty = kernel.view.state.services.get("thirty") as Thirty;
const before = thirty.log.length;
let reachedAt = 0;
const step = kernel.step.bind(kernel);
kernel.step = (input, time) => {
  const output = step(input, time);
  if (reachedAt === 0 && steps > 0 && thirty.log.length >= before + steps) reachedAt = kernel.view.executed;
  if (reachedAt > 0 && kernel.view.durable >= reachedAt) process.kill(process.pid, "SIGKILL");
  return output;
};
// The key joins the call that waits.
const outcome = await submit({ service: "thirty", method: "run", args: [], via: "client", key: "k" });
process.stdout.write(
  JSON.stringify({
    outcome,
    asked: thirty.asked,
    left: kernel.view.state.suspended!.size + kernel.view.state.calls.size + kernel.view.state.timers.size,
    parked: kernel.view.state.dead.size,
  }),
);
await node.stop();
