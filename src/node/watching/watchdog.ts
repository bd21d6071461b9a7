/**
 * Ends the process when a turn never ends, or an effect never pauses. An endless loop blocks its own thread, so another
 * thread watches it. The two share a few numbers: a count of turns, whether one is running, how long a turn may take, and
 * the handler's name. While effects are under way, the event loop counts as well: it stands still when one loops. One
 * watchdog thread serves all nodes of the process.
 *
 * It counts its own ticks and not the time. When a process is suspended both threads stand still, and on a busy machine
 * the watchdog acts late, never early. The next run of the process decides what happens to the message
 * (kernel/start/poison-inputs.ts).
 */
import { performance } from "node:perf_hooks";
import type { Worker } from "node:worker_threads";
import { errorCodes } from "../../base/error-codes.ts";
import { clearInterval, setInterval } from "../../base/timers-node.ts";
import { programFrames } from "../../observe/format/program-frames.ts";
import { endThread, startThread } from "../../system/threads.ts";
import { slowOwnHandlers } from "./own-handlers.ts";

/**
 * The exit code that a supervisor sees, see docs/reference/commands.md. It is 137 (SIGKILL) if the loop is in native code.
 */
export const turnTooLongExitCode = 9;

const code = "MK_TURN_TOO_LONG";
const tickMs = 250;
const interruptedMs = 2_000;
const maxNameLength = 200;
/** Indexes of the shared numbers. The handler's name follows them, with two bytes per character. */
const turns = 0;
const running = 1;
const limitMs = 2;
const nameLength = 3;
const effects = 4;
const headBytes = 20;

/** The name of the global function with which the busy main thread describes itself (see `describe`). */
const describeName = "maceken.busy";

/**
 * The thread's program. It is a text, so that it also works in a bundled program.
 *
 * Through the inspector it can interrupt running code. So it asks the main thread in which line it is, and makes it exit:
 * `process.exit` in this thread would end only the thread, and a signal would not do, because the first process of a
 * container ignores signals that it sends to itself. stderr is closed first, because Node would otherwise add a line
 * about a debugger. Listeners for "exit" are skipped, because they belong to the program. The inspector cannot interrupt
 * native code: SIGKILL follows after a time in which the main thread gets a processor on a busy machine, too.
 */
const program = `
const { parentPort, workerData: { shared, code, usualRemedy, slowOwnHandlers, json } } = require("node:worker_threads");
const { writeSync } = require("node:fs");
const { Session, url } = require("node:inspector");
const head = new Int32Array(shared, 0, ${headBytes} / 4);
const letters = new Uint16Array(shared, ${headBytes});
let turn = -1;
let ticks = 0;
const timer = setInterval(() => {
  const now = Atomics.load(head, ${turns});
  const inTurn = Atomics.load(head, ${running}) !== 0;
  if ((!inTurn && Atomics.load(head, ${effects}) === 0) || now !== turn) {
    turn = now;
    ticks = 0;
    return;
  }
  const most = Atomics.load(head, ${limitMs});
  // A debugger that stops the turn at a breakpoint is no endless loop.
  if (++ticks * ${tickMs} < most || url() !== undefined) return;
  const name = inTurn ? String.fromCharCode(...letters.subarray(0, Atomics.load(head, ${nameLength}))).replace(/[\\u0000-\\u001f\\u007f-\\u009f]+/g, " ") : undefined;
  const ms = ticks * ${tickMs};
  const tell = (handler, stack) => {
    clearInterval(timer);
    const own = slowOwnHandlers.find(([pattern]) => pattern.test(handler));
    const remedy = own ? own[1] + " If a line of your program is shown, fix it; otherwise raise --max-turn-ms. Then start the node again: the data are intact." : usualRemedy;
    const message = handler + " ran for " + ms + " ms, longer than maxTurnMs (" + most + "): the process ends, and " + (inTurn ? "the turn leaves no trace" : "the effect is tried again");
    try {
      writeSync(2, json ? JSON.stringify({ code, message, remedy, details: { handler, stack } }) + "\\n" : code + ": " + message + "\\n" + (stack ? stack + "\\n" : "") + "  remedy: " + remedy + "\\n");
    } catch {}
  };
  const kill = () => {
    tell(name);
    process.kill(process.pid, "SIGKILL");
  };
  const late = inTurn ? setTimeout(kill, ${interruptedMs}) : undefined;
  ticks = 0;
  // Bun and Deno cannot interrupt the main thread, so there the signal ends the process.
  const session = new Session();
  try {
    session.connectToMainThread();
  } catch {
    return;
  }
  session.post("Runtime.evaluate", { expression: "globalThis[Symbol.for('${describeName}')]()", returnByValue: true }, (error, answer) => {
    const { effect, stack } = (answer && answer.result && answer.result.value) || {};
    clearTimeout(late);
    // The turn has just ended, or the busy code is not an effect, so the process may go on.
    if (inTurn ? now !== Atomics.load(head, ${turns}) || Atomics.load(head, ${running}) === 0 : effect === undefined) return session.disconnect();
    tell(name || effect, stack);
    setTimeout(() => process.kill(process.pid, "SIGKILL"), ${interruptedMs});
    session.post("Runtime.evaluate", { expression: "try { process.getBuiltinModule('node:fs').closeSync(2); } catch {} process.reallyExit(${turnTooLongExitCode})" });
  });
}, ${tickMs});
parentPort.postMessage("ready");
`;

const shared = new SharedArrayBuffer(headBytes + 2 * maxNameLength);
const head = new Int32Array(shared, 0, headBytes / 4);
const letters = new Uint16Array(shared, headBytes);
let thread: Worker | undefined;
/** When to try again after the thread could not be created or died, on the clock of performance.now(). */
let againAtMs = 0;
const againAfterMs = 60_000;
let watched = 0;
/** Nodes in one process may call each other within a turn; only the outermost turn counts. */
let depth = 0;
let lastService = "";
let lastMethod = "";
let json = false;
let isProcessOurs = false;

/**
 * Declares that the process only runs nodes, so any code that blocks it while effects are under way counts as an
 * effect. With `asJson`, the watchdog writes its message as JSON, like the other errors of the process.
 */
export function ownProcess(asJson: boolean): void {
  isProcessOurs = true;
  json = asJson;
}

/** The effects of one node: the one whose code runs now, and the names of all that are under way. */
export interface EffectsUnderWay {
  running(): string | undefined;
  all(): Iterable<string>;
}

const nodes = new Set<EffectsUnderWay>();
let effectsUnderWay = 0;
let heartbeats: NodeJS.Timeout | undefined;

/**
 * Runs in the main thread, which the inspector has interrupted. `effect` is undefined if the interrupted code is not an
 * effect.
 */
function describe(): { readonly effect?: string; readonly stack: string } {
  const { stackTraceLimit } = Error;
  Error.stackTraceLimit = 50;
  const { stack = "" } = new Error();
  Error.stackTraceLimit = stackTraceLimit;
  // The frames of the interrupted code follow the frame of the inspector's expression.
  const interrupted = stack.slice(stack.indexOf("\n", stack.indexOf("<anonymous>:1:")));
  const frames = programFrames(interrupted, "");
  const each = [...nodes];
  const names = new Set(each.flatMap((node) => [...node.all()]));
  const running = each.map((node) => node.running()).find((name) => name !== undefined);
  const effect = running ?? (isProcessOurs && frames !== "" ? `the effect ${[...names].join(" or ")}` : undefined);
  return { ...(effect === undefined ? {} : { effect }), stack: frames };
}

export class Watchdog {
  readonly #maxTurnMs: number;
  #stopped = false;
  #ofNode: EffectsUnderWay | undefined;

  constructor(maxTurnMs: number) {
    this.#maxTurnMs = maxTurnMs;
    watched++;
  }

  /**
   * Starts the watchdog thread, once for all nodes of the process. This takes two milliseconds of the calling thread.
   */
  start(): void {
    if (thread !== undefined || this.#stopped || performance.now() < againAtMs) return;
    try {
      thread = makeThread();
    } catch {
      goWithoutThread();
    }
  }

  begins(service: string, method: string): void {
    if (depth++ > 0) return;
    // A turn may run before the thread was started as planned, and this turn may be the endless one.
    if (thread === undefined) this.start();
    if (service !== lastService || method !== lastMethod) writeName(service, method);
    head[limitMs] = this.#maxTurnMs;
    head[turns]!++;
    head[running] = 1;
  }

  ends(): void {
    if (--depth === 0) head[running] = 0;
  }

  /** The event loop is watched as long as any effect is under way. */
  effectBegins(): void {
    if (thread === undefined) this.start();
    head[limitMs] = this.#maxTurnMs;
    if (effectsUnderWay++ > 0) return;
    head[effects] = 1;
    heartbeats ??= setInterval(() => {
      head[turns]!++;
      if (effectsUnderWay > 0) return;
      clearInterval(heartbeats);
      heartbeats = undefined;
    }, tickMs).unref();
  }

  effectEnds(): void {
    if (--effectsUnderWay === 0) head[effects] = 0;
  }

  /** Watches the effects of this node until `stop` is called. */
  watchEffects(ofNode: EffectsUnderWay): void {
    this.#ofNode = ofNode;
    nodes.add(ofNode);
  }

  /** Stops watching for this node. The last node of the process also ends the thread. */
  stop(): void {
    if (this.#stopped) return;
    this.#stopped = true;
    if (this.#ofNode !== undefined) nodes.delete(this.#ofNode);
    if (--watched > 0) return;
    void endThread(thread);
    thread = undefined;
  }
}

/** A node without a watchdog is better than no node. Later turns try again. */
function goWithoutThread(): void {
  thread = undefined;
  againAtMs = performance.now() + againAfterMs;
}

function makeThread(): Worker {
  (globalThis as Record<symbol, unknown>)[Symbol.for(describeName)] = describe;
  const workerData = { shared, code, usualRemedy: errorCodes[code].remedy, slowOwnHandlers, json };
  const onFailed = (): void => {
    if (thread === made) goWithoutThread();
  };
  const made = startThread(program, { name: "watchdog", env: {}, workerData, onFailed });
  made.unref();
  return made;
}

/** Writes the handler's name character by character: an encoder would cost more than everything else here. */
function writeName(service: string, method: string): void {
  lastService = service;
  lastMethod = method;
  let length = 0;
  for (let i = 0; i < service.length && length < maxNameLength; i++) letters[length++] = service.charCodeAt(i);
  if (length > 0 && length < maxNameLength) letters[length++] = 46; // a full stop
  for (let i = 0; i < method.length && length < maxNameLength; i++) letters[length++] = method.charCodeAt(i);
  head[nameLength] = length;
}
