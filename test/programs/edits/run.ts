/** Plays a history on a simulated node, with small samples and batches, and compares what clients read with the model. */
import { isDeepStrictEqual } from "node:util";
import { nameOfPart, partOf } from "#maceken/base/part.js";
import { nameOfPath } from "#maceken/base/service-key.js";
import { sampleSizes } from "#maceken/lists/rebuild/list-samples.js";
import { limitBatches } from "../../lib/batch-size.ts";
import { PlainSortedFiles } from "../../lib/kernel-world/plain-sorted-files.ts";
import type { SimulatedNode } from "../../lib/kernel-world/simulated-node.ts";
import { KernelWorld } from "../../lib/kernel-world/world.ts";
import { programVersion } from "../../lib/program-version.ts";
import { Random } from "../../lib/random.ts";
import { shown } from "../../lib/kernel-on-files.ts";
import type { Violation } from "../judge.ts";
import { Model } from "./model.ts";
import { type Edit, type Event, ownerOf, owners, type Program } from "./program.ts";
import { sourceOf } from "./source.ts";

export function runProgram(program: Program) {
  const usualSizes = { ...sampleSizes };
  Object.assign(sampleSizes, { full: 4, routine: 2, upgraded: 4 });
  limitBatches(program.batchSize);
  try {
    return new Run(program).play();
  } finally {
    Object.assign(sampleSizes, usualSizes);
    limitBatches();
  }
}

class Run {
  readonly #program: Program;
  readonly #model = new Model();
  readonly #world: KernelWorld;
  readonly #parts: SimulatedNode[];
  readonly #violations: Violation[] = [];
  #killsInPass = 0;
  #staleReads = 0;
  /** The keys that have existed at the last audit and ever since. */
  #lasting: number[] = [];
  #sleeps = false;
  /** Since the last audit, a deployment has had a change of which a `readOnly` message may get old rows. */
  readonly #mayBeStale = new Set<"code" | "upgraded">();

  constructor(program: Program) {
    const random = new Random(program.seed);
    this.#program = program;
    this.#world = new KernelWorld((count) => random.below(count));
    const app = this.#loadApp();
    this.#parts = Array.from({ length: program.parts }, (_, index) =>
      this.#world.add(nameOfPart("shop", index), {
        app,
        dials: program.parts === 1 ? [] : [nameOfPart("shop", 1 - index)],
        sorted: new PlainSortedFiles(),
        kernelOptions: this.#optionsOf(index),
      }),
    );
  }

  #loadApp() {
    return programVersion(sourceOf(this.#model.edition, this.#program));
  }

  #optionsOf(index: number) {
    const { parts, seed } = this.#program;
    const { data, ...code } = this.#model.edition;
    return {
      ...(parts > 1 && { part: { node: "shop", index, count: parts } }),
      // With a crash note, each upgrade after a kill has a turn of its own.
      ...(seed % 4 > 0 && { crashNote: undefined }),
      programHash: JSON.stringify(code),
      helpersHash: String(data),
      sleepsNow: () => this.#sleeps,
      limits: { turnsPerStep: 1 },
      audit: "amortised" as const,
    };
  }

  play() {
    const ids = Array.from({ length: this.#program.keys }, (_, id) => id);
    for (const id of ids) this.#model.set(id, id);
    for (const owner of owners)
      this.#call(
        [owner],
        "set",
        ids.flatMap((id) => (ownerOf(id) === owner ? [[id, id]] : [])),
      );
    if (this.#program.staleReads) this.#audit();
    for (const event of this.#program.history) {
      this.#perform(event);
      if (this.#program.staleReads) this.#readStale("key" in event ? ownerOf(event.key) : undefined);
    }
    this.#audit();
    for (const id of ids) this.#perform({ op: "peek", key: id });
    const notes = this.#parts.flatMap((part) => part.notes);
    for (const { message } of notes.filter(({ level }) => level === "error"))
      this.#violations.push({ rule: "the node reports an error", detail: message });
    const count = (text: string) => notes.filter(({ message }) => message.includes(text)).length;
    const counts = {
      "kills during a pass": this.#killsInPass,
      "stale reads": this.#staleReads,
      comparisons: count("is compared with"),
      "with corrections": count("has found outdated rows"),
      "turned into rebuilds": count("`upgraded` changes its rows"),
    };
    return { violations: this.#violations, counts, record: () => notes.map(({ message }) => message) };
  }

  #perform(event: Event): void {
    const model = this.#model;
    const world = this.#world;
    switch (event.op) {
      case "deploy":
        return this.#deploy(event.edit);
      case "set": {
        const { key, value, isDirect } = event;
        // A direct call cannot create a key again that its own upgrade erases.
        const mayBeDirect = isDirect && model.items.has(key);
        model.set(key, value);
        const answer = mayBeDirect
          ? this.#call([ownerOf(key)], "set", [[key, value]])
          : this.#call(pathOf(key), "set", value);
        return this.#expect("a write is answered", answer, undefined);
      }
      case "erase":
        model.items.delete(event.key);
        return void this.#call(pathOf(event.key), "erase");
      case "peek":
        return this.#expect("each key is upgraded once", this.#call(pathOf(event.key), "peek"), model.peek(event.key));
      case "read":
      case "decide": {
        const rows = this.#call([ownerOf(event.key)], event.op);
        if (event.op === "read" && (this.#mayBeStale.size > 0 || this.#program.staleReads))
          return this.#expect("a reader is answered", Array.isArray(rows), true);
        return this.#expect(`\`${event.op}\` gets the new rows during a pass`, rows, model.read(ownerOf(event.key)));
      }
      case "run":
        return void world.run(1_000, event.steps);
      case "kill": {
        const part = this.#parts[event.part % this.#parts.length]!;
        if (isInPass(part)) this.#killsInPass++;
        world.crash(part, event.losesPower ? "none" : "all");
        return world.start(part);
      }
      case "sleep":
        this.#sleeps = true;
        for (const part of this.#parts) world.send(part, { kind: "tick" });
        world.run(0, 40);
        this.#sleeps = false;
        return;
      case "audit":
        return this.#audit();
    }
  }

  /** Without an owner, it reads the global list, in which the changes of other parts arrive late. */
  #readStale(owner: string | undefined): void {
    const answer = this.#call(owner === undefined ? [] : [owner], "ids");
    const { ids, isStale, lines } = answer as { ids: number[]; isStale?: true; lines: string[] };
    this.#lasting = this.#lasting.filter((id) => this.#model.items.has(id));
    const own = this.#lasting.filter((id) => owner === undefined || ownerOf(id) === owner);
    const wrong = own.filter((id) => ids.filter((each) => each === id).length !== 1);
    this.#expect("a list that stays open has each key once", wrong, []);
    if (isStale) this.#staleReads++;
    else if (owner !== undefined && !this.#mayBeStale.has("code"))
      this.#expect("rows without `isStale` are new", lines, this.#model.read(owner).slice(0, 4));
  }

  #deploy(edit: Edit): void {
    if ((edit.helper ?? edit.constant ?? edit.method ?? edit.data) !== undefined) this.#mayBeStale.add("code");
    if (edit.step !== undefined) this.#mayBeStale.add("upgraded");
    for (const part of this.#parts) this.#world.crash(part, "all");
    this.#model.deploy(edit);
    const app = this.#loadApp();
    for (const [index, part] of this.#parts.entries()) {
      Object.assign(part.options, { app, kernelOptions: this.#optionsOf(index) });
      this.#world.start(part);
    }
  }

  #audit(): void {
    this.#world.run(10_000);
    this.#mayBeStale.clear();
    this.#lasting = [...this.#model.items.keys()];
    this.#expect("each pass ends", this.#parts.some(isInPass), false);
    const rule = "each list ends as it is computed from the keys";
    for (const owner of owners) this.#expect(rule, this.#call([owner], "read"), this.#model.read(owner));
    this.#expect(rule, this.#call([], "read"), this.#model.read());
  }

  /** Runs no further than to the answer. */
  #call(path: readonly string[], method: string, ...args: unknown[]): unknown {
    const part = this.#parts[path.length === 0 ? 0 : partOf(path[0]!, this.#parts.length)]!;
    const service = path.length === 0 ? "desk" : nameOfPath(["owners", ...path]);
    const request = this.#world.request(part, { via: "http", service, method, args });
    for (let left = 20_000; left > 0 && !part.answers.get(request)?.length; left--) this.#world.run(1_000, 1);
    return shown(part.answers.get(request)?.at(-1));
  }

  #expect(rule: string, found: unknown, expected: unknown): void {
    if (isDeepStrictEqual(found, expected)) return;
    this.#violations.push({ rule, detail: `${JSON.stringify(found)}, and not ${JSON.stringify(expected)}` });
  }
}

function pathOf(key: number): string[] {
  return [ownerOf(key), "items", String(key).padStart(2, "0")];
}

function isInPass({ kernel }: SimulatedNode): boolean {
  const { lists, sleep } = kernel!.state;
  return sleep?.pass !== undefined || [...lists!.values()].some(({ rebuild, comparison }) => rebuild ?? comparison);
}
