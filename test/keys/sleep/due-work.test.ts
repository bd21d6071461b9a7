/**
 * Goal: the timers and effects of sleeping keys wait for a failing disk as other inputs do, and hold up no key that is awake. Method: one
 * kernel with real sorted files, whose reads the test lets fail.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { MaceKenError } from "#maceken/base/error.js";
import { nameOfPath } from "#maceken/base/service-key.js";
import { app, effect, type Messages, ref, Service } from "#maceken/index.js";
import { KernelOnFiles } from "../../lib/kernel-on-files.ts";

const probeMs = 250;
const effects = { send: effect(async (_, id: string) => id) };

class Bell extends Service {
  static readonly messages: Messages<Bell> = { set: true, ring: true, rung: { readOnly: true } };
  readonly ids: string[] = [];
  set() {
    this.turn.schedule(this.ring, 2_000, "awake");
  }
  ring(id: string) {
    this.ids.push(id);
  }
  rung() {
    return this.ids.join(" ");
  }
}

class Job extends Service<typeof effects> {
  static readonly messages: Messages<Job> = { set: true, send: true };
  readonly id: string;
  constructor(id: string) {
    super();
    this.id = id;
  }
  set() {
    this.turn.schedule(this.ring, 1_000);
  }
  send() {
    void this.turn.outside("send", this.id);
  }
  private ring() {
    void ref<Bell>("node/bell").ring(this.id);
  }
}

const nameOf = (id: string): string => nameOfPath(["jobs", id]);
const diskError = (): MaceKenError => new MaceKenError("MK_LOG_READ_FAILED", "the disk has failed");
const sentBy = (node: KernelOnFiles): string => node.tries.map(({ args }) => args[0]).join(" ");

/** The keys a and b sleep, each with a timer or with an effect that is paused. */
function start(method: "set" | "send"): KernelOnFiles {
  const jobs = app({ version: 1 })
    .service("bell", () => new Bell())
    .keyed("jobs/:id", Job)
    .outside(effects);
  const node = new KernelOnFiles(jobs, { sleepsNow: () => true });
  node.operate({ kind: "pauseEffect", name: "send", owner: undefined });
  for (const id of "ab") node.call(`${nameOf(id)}.${method}`);
  node.restart();
  assert.equal(node.kernel.state.keyed!.size, 0);
  return node;
}

for (const read of ["get", "scan"] as const) {
  test(`timers wait while each ${read} fails`, (t) => {
    const node = start("set");
    const { mock } = t.mock.method(node.files.reader, read, () => {
      throw diskError();
    });
    node.restart();
    node.call("bell.set");
    node.pass(5_000);
    assert.equal(node.call("bell.rung"), "awake");
    const { executed } = node.kernel;
    mock.resetCalls();
    node.pass(10 * probeMs);
    assert.deepEqual([mock.callCount(), node.kernel.executed], [10, executed]);
    assert.equal(node.notes.filter(({ level }) => level === "error").length, 1);
    mock.restore();
    node.pass(probeMs);
    assert.equal(node.call("bell.rung"), "awake a b");
  });

  test(`effects wait while each ${read} fails`, (t) => {
    const node = start("send");
    const { mock } = t.mock.method(node.files.reader, read, () => {
      throw diskError();
    });
    node.operate({ kind: "resumeEffect", name: "send", owner: undefined });
    const { executed } = node.kernel;
    mock.resetCalls();
    node.pass(10 * probeMs);
    assert.deepEqual([mock.callCount(), node.kernel.executed, sentBy(node)], [10, executed, ""]);
    assert.equal(node.notes.filter(({ level }) => level === "error").length, 1);
    mock.restore();
    node.pass(probeMs);
    assert.deepEqual(sentBy(node).split(" ").sort(), ["a", "b"]);
  });
}

test("a key that cannot be read does not stop the effects of other owners", (t) => {
  const node = start("send");
  const { get } = node.files.reader;
  t.mock.method(node.files.reader, "get", (...args: Parameters<typeof get>) => {
    if (args[1].endsWith(nameOf("a"))) throw diskError();
    return get(...args);
  });
  node.operate({ kind: "resumeEffect", name: "send", owner: undefined });
  node.pass(4 * probeMs);
  assert.equal(sentBy(node), "b");
});
