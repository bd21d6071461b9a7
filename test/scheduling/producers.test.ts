/**
 * Goal: no kind of producer fills the heap, and nothing that is held back holds up the work that would end the backlog.
 * Method: one kernel with a tiny budget, whose effects end when the test says so.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { app, effect, list, type Messages, ref, Service } from "#maceken/index.js";
import type { KernelLimits } from "#maceken/kernel/contract/kernel-options.js";
import { KernelOnFiles } from "../lib/kernel-on-files.ts";
import { range } from "./tenants.ts";

const effects = {
  page: effect(async () => true),
  mail: effect(async (_, text: string) => text),
};

class Reader extends Service<typeof effects> {
  static readonly messages: Messages<Reader> = { mail: true, remind: true, note: true, order: true };
  static readonly lists = { all: list((reader: Reader) => ({ row: reader.id })) };
  readonly id: string;
  notes = 0;
  constructor(id: string) {
    super();
    this.id = id;
  }
  mail() {
    void this.turn.outside("mail", "x".repeat(1_000));
  }
  remind() {
    this.turn.schedule(this.mail, 1_000);
  }
  note() {
    this.notes++;
  }
  order() {
    void ref<Office>("node/office").mail(1);
  }
}

class Office extends Service<typeof effects> {
  static readonly messages: Messages<Office> = { mailPages: true, notePages: true, mail: true, index: true };
  kept: string[] = [];
  mail(count: number) {
    for (let at = 0; at < count; at++) void this.turn.outside("mail", "x".repeat(1_000));
  }
  async mailPages(pages: number) {
    for (let page = 0; page < pages; page++) {
      await this.turn.outside("page");
      this.mail(50);
    }
  }
  async notePages(pages: number) {
    for (let page = 0; page < pages; page++) {
      await this.turn.outside("page");
      for (const id of range(50)) void ref(Reader, String(id)).note();
    }
  }
  async index(text: string) {
    await this.turn.outside("mail", text);
    this.kept.push(text.slice(0, 3_000));
  }
}

const post = () =>
  app({ version: 1 })
    .service("office", () => new Office())
    .keyed("readers/:id", Reader)
    .outside(effects);

const shortage = { shortage: "memory is short", isPaused: false };
const pause = { ...shortage, isPaused: true, mayFinish: true };
const enough = { shortage: undefined, isPaused: false };
const reader = (id: number | string): string => `readers.--${id}`;

function start(limits: Partial<KernelLimits> = {}): KernelOnFiles {
  return new KernelOnFiles(post(), { audit: "off", limits: { backlogBytes: 200_000, ...limits } });
}

const triesOf = ({ tries }: KernelOnFiles, effect: string): number =>
  tries.filter(({ name }) => name === effect).length;

function runFor(node: KernelOnFiles, ms: number): void {
  for (let passed = 0; passed < ms; passed += 50) {
    node.finishEffects();
    node.pass(50);
  }
}

test("a loop over an effect slows down when its owner is heavy, stops in a shortage, and ends when its work has drained", () => {
  const node = start();
  node.operate({ kind: "pauseEffect", name: "mail" });
  node.ask("office.mailPages", [20]);
  node.settle();
  runFor(node, 1_000);
  assert.ok(triesOf(node, "page") < 10, `${triesOf(node, "page")} pages were read`);
  node.setMemory(shortage);
  node.finishEffects();
  const pages = triesOf(node, "page");
  runFor(node, 5_000);
  assert.equal(triesOf(node, "page"), pages);
  node.operate({ kind: "resumeEffect", name: "mail" });
  runFor(node, 5_000);
  assert.deepEqual([triesOf(node, "page"), triesOf(node, "mail")], [20, 1_000]);
});

test(`a loop over an effect waits for a backlog of its messages`, () => {
  const node = start({ backlogBytes: 30_000, turnsPerStep: 1 });
  const outcome = node.ask("office.notePages", [10]);
  let mostMessages = 0;
  for (let steps = 0; steps < 5_000 && outcome() === undefined; steps++) {
    node.step(2);
    mostMessages = Math.max(mostMessages, node.kernel.state.local.size);
  }
  assert.equal(outcome()?.ok, true);
  assert.ok(mostMessages < 200, `${mostMessages} messages have waited`);
});

test("in a pause, an owner's effects drain although another of its effects runs for long", () => {
  const node = start();
  node.operate({ kind: "pauseEffect", name: "mail" });
  node.call("office.mail", [200]);
  node.call("office.mailPages", [1]);
  node.hangEffects();
  node.setMemory(pause);
  node.operate({ kind: "resumeEffect", name: "mail" });
  node.finishEffects();
  assert.equal(node.kernel.state.effects.size, 1);
});

test("in a pause, an effect whose outcome has grown the heap does not stop the other effects of its owner", () => {
  const node = start();
  node.call("office.mailPages", [2]);
  node.setMemory(pause);
  runFor(node, 1_000);
  assert.ok(triesOf(node, "mail") >= 50, `${triesOf(node, "mail")} mails have started`);
});

test("in a pause, outcomes go on that keep less than their arguments have freed", () => {
  const node = start();
  for (const id of range(40)) node.call("office.index", [`${id}`.padEnd(20_000, "x")]);
  node.setMemory(pause);
  node.finishEffects();
  assert.equal(node.kernel.state.effects.size, 0);
});

test(`in a shortage, timers wait if each key is a heavy owner of its own`, () => {
  const node = start();
  for (const id of range(150)) node.call(`${reader(id)}.mail`);
  node.call(`${reader("next")}.remind`);
  node.files.isBusy = true;
  node.setMemory(shortage);
  node.pass(2_000);
  assert.equal(node.kernel.backlog.dueTimers.count, 1);
  node.files.isBusy = false;
  node.setMemory(enough);
  runFor(node, 1_000);
  assert.equal(triesOf(node, "mail"), 151);
});

test("a list is rebuilt although an older message waits for a heavy owner", () => {
  const node = start();
  for (const id of range(3)) node.call(`${reader(id)}.note`);
  node.call("office.mail", [200]);
  node.setMemory(shortage);
  node.call(`${reader(0)}.order`);
  node.operate({ kind: "rebuildList", id: "readers.all" });
  const { lists, local } = node.kernel.state;
  assert.deepEqual([lists!.get("readers.all")!.rebuild, local.size], [undefined, 1]);
  node.setMemory(enough);
  runFor(node, 1_000);
  assert.deepEqual([triesOf(node, "mail"), node.kernel.state.local.size], [201, 0]);
});
