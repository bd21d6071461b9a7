/** Runs a node in this process until it stops or fails: the whole node of `maceken run`, or one part in a child. */
import { isRethrownAbort } from "../../async/aborted-turn.ts";
import { MaceKenError, nameAndMessageOf, ownStackOf } from "../../base/error.ts";
import { delay } from "../../base/timers-node.ts";
import type { KeptSources } from "../../cluster/parts/kept-sources.ts";
import type { RunSettings } from "../../cluster/parts/launch.ts";
import { keepCodeCache } from "../../compile/loader/code-cache-keeper.ts";
import type { Note } from "../../kernel/contract/kernel-effect.ts";
import type { KernelView } from "../../kernel/kernel-view.ts";
import type { MaceNode } from "../../node/clients/mace-node.ts";
import type { DeploymentGate } from "../../node/handover/deployment-gate.ts";
import type { SpareLink, SpareRole } from "../../node/process/spare-ports.ts";
import type { AppDefinition } from "../../service/app.ts";
import { programFrames } from "../../observe/format/program-frames.ts";
import { exitCode, exitCodeOf } from "../command/exit-codes.ts";
import { loadApp } from "../command/load-app.ts";
import { printError } from "../command/output.ts";
import { hurriedBySignal } from "./stop-request.ts";

/** How long a standby may need to remove its copy of the data. */
const standbyEndTimeoutMs = 5_000;
/**
 * The delay before V8's code cache is written. By then the requests that have waited for the start are answered, so the
 * cache includes the functions that they ran.
 */
const codeCacheAfterMs = 1_000;
const drainPollMs = 100;

/** The starter of the process: an operator, or a parent process. */
export interface NodeCaller {
  /** Resolves when the node is to stop, with a reason if there is one to print. */
  readonly stopping: Promise<string | undefined>;
  /** More options of the node, in the child of a parent. */
  readonly inPart?: {
    readonly part?: `${number}/${number}`;
    readonly gate: DeploymentGate | undefined;
    readonly spareRole: SpareRole | undefined;
    onStandby(standby: { readonly isClose?: boolean }): void;
  };
  /** Returns the link to a spare process, if one follows the node. */
  spareOf?(): SpareLink | undefined;
  readonly keptSources?: KeptSources | undefined;
  onNote(note: Note): void;
  /** May throw, which refuses the start. */
  onLoaded?(app: AppDefinition): void;
  onReady(node: MaceNode<object>, isNew: boolean): void;
  /** No handler is suspended any more. The node stops when this resolves. */
  onDrained(hasJobs: boolean): Promise<void>;
  onTakenOver(): void;
}

/** Returns the exit code. Errors: those of a start. */
export async function runNode({ file, json, options }: RunSettings, caller: NodeCaller): Promise<number> {
  const { stopping, onNote } = caller;
  exitOnUncaughtErrors(json);
  // Import our own modules first: once the loader's hooks are installed, each import takes longer.
  const { startOnce } = await import("../../node/start-once.ts");
  const { nodeInternals } = await import("../../node/node.ts");
  (await import("../../node/watching/watchdog.ts")).ownProcess(json);
  const app = await loadApp(file, { keptSources: caller.keptSources });
  caller.onLoaded?.(app);
  const { promise: ended, resolve: end } = Promise.withResolvers<number>();
  const ending = new AbortController();
  const starting = startOnce<object>({
    ...options,
    drainCalls: options.drainFrames,
    ...caller.inPart,
    ...{ spareLink: caller.spareOf?.() },
    app: app as never,
    signal: ending.signal,
    // The token is not a flag, because every user of the machine can read a command line.
    adminToken: process.env["MACEKEN_ADMIN_TOKEN"],
    supportToken: process.env["MACEKEN_SUPPORT_TOKEN"],
    onNote,
    onFatal(error) {
      printError(error, json);
      end(exitCodeOf(error));
    },
    onTakenOver() {
      caller.onTakenOver();
      end(exitCode.ok);
    },
  });
  const mayWait = options.waitForDirectoryMs !== undefined || options.log !== undefined;
  const node = await (mayWait ? Promise.race([starting, stopping.then(() => undefined)]) : starting);
  if (node === undefined) {
    ending.abort();
    // The start may still be waiting for the directory. Otherwise the process ends as if it were killed, which loses no
    // data.
    if (options.log !== undefined)
      await Promise.race([starting.then((late) => late.stop()).catch(() => {}), delay(standbyEndTimeoutMs)]);
    return exitCode.ok;
  }
  const { isNew, kernel, effectGrace } = nodeInternals(node);
  caller.onReady(node, isNew);
  setTimeout(keepCodeCache, codeCacheAfterMs, isNew ? "birth" : "recovery");
  // The node's own timers do not keep the process alive, and a node that listens on no address has nothing else that
  // does.
  setInterval(() => {}, 2 ** 30);
  if (options.drainFrames === true) void drain(kernel.view, caller).then(() => end(exitCode.ok));
  void stopping.then((why) => {
    if (why !== undefined) onNote({ level: "warn", message: why });
    end(exitCode.ok);
  });
  const code = await ended;
  if (code !== exitCode.ok) return code;
  await hurriedBySignal(effectGrace.settleForStop(), () => effectGrace.cutShort());
  await node.stop();
  return code;
}

async function drain(kernel: KernelView, caller: NodeCaller): Promise<void> {
  const { remainingJobsNote } = await import("../../observe/state/remaining-jobs.ts");
  while (kernel.keys.totals().suspended > 0) await delay(drainPollMs);
  const note = remainingJobsNote(kernel);
  if (note !== undefined) caller.onNote(note);
  await caller.onDrained(note !== undefined);
}

/**
 * Ends the process when the program throws an error outside of a turn, because the node can only keep its guarantees
 * while its process is sound.
 */
function exitOnUncaughtErrors(json: boolean): void {
  process.on("uncaughtException", (error: unknown, origin) => {
    // The program has caught this error, and its turn runs again.
    if (origin === "unhandledRejection" && isRethrownAbort(error)) return;
    if (isBug(error)) printError(error, json);
    else {
      const what =
        origin === "unhandledRejection"
          ? "a promise was rejected and nothing handled the rejection"
          : "an error was thrown outside of a turn";
      const shown =
        error instanceof Error
          ? `${nameAndMessageOf(error)}\n${programFrames(ownStackOf(error) ?? "")}`.trimEnd()
          : String(error);
      // An error of our own says how to avoid it; the general remedy cannot.
      const options = error instanceof MaceKenError ? { cause: error, remedy: error.remedy } : { cause: error };
      printError(new MaceKenError("MK_UNCAUGHT", `${what}: ${shown}`, options), json);
    }
    process.exit(isBug(error) ? exitCode.bug : exitCode.uncaught);
  });
}

function isBug(error: unknown): boolean {
  return error instanceof Error && error.name === "AssertionFailure";
}
