/**
 * Runs a program with async functions twice: as it is written, with native promises, and compiled, in turns of a heap that is written
 * out and read back after every turn. What the program logs, and how it ends, must be the same.
 *
 * A program is the body of `main()`, which may end in the beginning of further methods, or says `class Program extends World`. `this.later(value)` and `this.fails(message)` settle from
 * outside, in the order in which they were asked for, each in a turn of its own; `this.log(…)` is compared.
 */
import { inspect } from "node:util";
import { awaited, DurablePromise, type Awaitable, settle, subscribe } from "#maceken/async/durable-promise.js";
import { type FrameMove, moveFrame } from "#maceken/async/moved-frames.js";
import { runJobs, type Waiter } from "#maceken/async/ready-jobs.js";
import { unhandledRejections } from "#maceken/async/rejections.js";
import { compileModule } from "#maceken/compile/module/compile-module.js";
import { stripTypes } from "#maceken/compile/text/strip-types.js";
import { forgetPackage } from "../lib/forget-package.ts";
import { HeapHarness, type Root } from "../lib/heap-harness.ts";
import { Random } from "../lib/random.ts";
import { editedProgram, findMoves, withConstants } from "./edited-program.ts";

export interface Outcome {
  readonly trace: readonly string[];
  /** How `main` ended, or that it never does. */
  readonly end: string;
}

export function show(value: unknown): string {
  return value instanceof Error
    ? `${value.name}: ${value.message}`
    : inspect(value, { depth: 6, breakLength: Infinity }).replace(/\n +at .*/g, "");
}

const jobsMax = 10_000;
/** Compiling takes longer than everything else. */
const restartsMax = 2;

// ---- as it is written

class NativeWorld {
  readonly trace: string[] = [];
  readonly pending: (() => void)[] = [];

  log(...values: unknown[]): void {
    this.trace.push(values.map(show).join(" "));
  }

  later<T>(value: T): Promise<T> {
    return new Promise((resolve) => void this.pending.push(() => resolve(value)));
  }

  fails(message: string): Promise<never> {
    return new Promise((_, reject) => void this.pending.push(() => reject(new Error(message))));
  }
}

const settled = (): Promise<void> => new Promise((resolve) => void setImmediate(resolve));

/** TypeScript, for the sake of `using`. */
function wrapped(body: string): string {
  return `module.exports = (World) => { "use strict"; ${/class Program/.test(body) ? body : `class Program extends World { async main() { ${body} } }`}; return Program; };`;
}

export async function runNative(body: string): Promise<Outcome> {
  const { code, helper } = stripTypes(wrapped(body), "program.cts", "commonjs");
  const module: { exports: (world: typeof NativeWorld) => new () => NativeWorld & { main(): Promise<unknown> } } = {
    exports: () => {
      throw new Error("not evaluated");
    },
  };
  new Function("module", helper + code)(module);
  const Program = module.exports(NativeWorld);
  const program = new Program();
  let end = "never";
  program.main().then(
    (value) => void (end = `returned ${show(value)}`),
    (error: unknown) => void (end = `threw ${show(error)}`),
  );
  await settled();
  for (let turns = 0; program.pending.length > 0 && turns < 1000; turns++) {
    program.pending.shift()!();
    await settled();
  }
  return { trace: program.trace, end };
}

// ---- in turns

class Later implements Awaitable {
  readonly ok: boolean;
  readonly value: unknown;
  readonly promise = new DurablePromise(null);

  constructor(ok: boolean, value: unknown) {
    this.ok = ok;
    this.value = value;
  }

  [awaited](): DurablePromise {
    return this.promise;
  }
}

export class World {
  readonly trace: string[] = [];
  readonly pending: Later[] = [];
  end = "never";

  log(...values: unknown[]): void {
    this.trace.push(values.map(show).join(" "));
  }

  later(value: unknown): unknown {
    const later = new Later(true, value);
    this.pending.push(later);
    return later;
  }

  fails(message: string): unknown {
    const later = new Later(false, new Error(message));
    this.pending.push(later);
    return later;
  }
}

class Ending implements Waiter {
  readonly world: World;

  constructor(world: World) {
    this.world = world;
  }

  settled(ok: boolean, value: unknown): void {
    this.world.end = `${ok ? "returned" : "threw"} ${show(value)}`;
  }
}

let count = 0;

/**
 * What happens after each turn. reload: the heap is written out and read back. audit: it is searched for writes that nobody tracked.
 * undo: each turn is run twice, the first time to be thrown away. edit: the heap is read back by another text of the program. repair: the same, after
 * a turn that was undone half way, as one that fails is with `failure: "hold"`.
 */
export type Mode = "reload" | "audit" | "undo" | "edit" | "repair";

/** In the modes `edit` and `repair`: how many functions went on in a new text, and how often one could not. */
export const edits = { moved: 0, refused: 0 };

export function compileProgram(body: string, classPath = `program${++count}/text`): string {
  return compileModule({
    code: wrapped(body),
    filename: "program.cts",
    format: "commonjs",
    classPath,
  }).code;
}

/** The class in a program's text, compiled. */
export function evaluate(body: string, classPath?: string): new () => World & { main(): unknown } {
  const module: { exports: (world: typeof World) => new () => World & { main(): unknown } } = {
    exports: () => {
      throw new Error("not evaluated");
    },
  };
  new Function("module", compileProgram(body, classPath))(module);
  return module.exports(World);
}

export function runDurable(program: string, mode: Mode = "reload"): Outcome {
  const isEdited = mode === "edit" || mode === "repair";
  const body = isEdited ? withConstants(program) : program;
  const packageName = `program${++count}`;
  const classPath = `${packageName}/text`;
  const Program = evaluate(body, classPath);
  const random = new Random(body.length);
  let text = body;
  let restarts = 0;
  let moves: ReadonlyMap<object, FrameMove> = new Map();
  /** The next run of the program begins with another text, if everything that waits can go on there. */
  const reloadEdited = (): void => {
    restarts++;
    const next = editedProgram(body, random);
    forgetPackage(packageName);
    evaluate(next, classPath);
    const loaded = harness.recoveredOver();
    const found = findMoves(loaded.root);
    if (found === undefined) {
      edits.refused++;
      forgetPackage(packageName);
      evaluate(text, classPath);
      harness = harness.recoveredOver();
      return;
    }
    edits.moved += found.size;
    [text, harness, moves] = [next, loaded, found];
  };
  let harness = HeapHarness.planted({});
  let turns = 0;
  const turn = (change: (world: World) => void): void => {
    const run = (root: Root): void => {
      for (const [frame, move] of moves) moveFrame(frame, move);
      change(root["world"] as World);
      if (runJobs(jobsMax) === jobsMax) throw new Error("endless jobs");
      unhandledRejections();
    };
    if (mode === "undo") harness.undone(run);
    if (mode === "repair" && restarts < restartsMax && random.chance(10)) {
      harness.undone((root) => {
        change(root["world"] as World);
        runJobs(1 + random.below(3));
      });
      reloadEdited();
    }
    harness.turn(run);
    moves = new Map();
    // Now and then from a snapshot, as a node's log does not begin with its birth for ever.
    if (mode === "reload")
      harness = ++turns % 8 === 0 ? harness.recoveredFromSnapshot(1e9, () => {}) : harness.recoveredOver();
    else if (mode === "edit" && restarts < restartsMax && random.chance(10)) reloadEdited();
    else if (mode === "audit") {
      const audit = harness.heap.openAudit(true);
      audit.everything();
      for (const found of audit.takeFound()) throw harness.heap.untrackedWriteError(found);
    }
  };
  harness.turn((root) => {
    root["world"] = new Program();
  });
  turn((world) => subscribe((world as World & { main(): DurablePromise }).main(), new Ending(world)));
  for (let settled = 0; (harness.root["world"] as World).pending.length > 0 && settled < 1000; settled++) {
    turn((world) => {
      const { promise, ok, value } = world.pending.shift()!;
      settle(promise, ok, value);
    });
  }
  const { trace, end } = harness.root["world"] as World;
  return { trace: [...trace], end };
}
