/**
 * Answers an operator's request from its row in command-table.ts: for a running node, or for a log that was read without
 * running its node. Answers are JSON. A change goes through the kernel as a system turn, and is answered when that turn is durable.
 */
import { assert } from "../../base/assert.ts";
import { MaceKenError } from "../../base/error.ts";
import type { Outcome } from "../../base/rejection.ts";
import { clearTimeout, delay, setTimeout } from "../../base/timers-node.ts";
import type { BackupNames } from "../../driver/backup-names.ts";
import type { Operation } from "../../kernel/contract/kernel-input.ts";
import type { InputWait, KernelView } from "../../kernel/kernel-view.ts";
import {
  type AnyRow,
  type BlanksAnswer,
  findRow,
  type NodeReader,
  type ReadLimits,
  unknownCommand,
  validate,
  type NodeWriter,
  type PurgedFiles,
} from "./command-row.ts";
import { commandTable, type ControlRequest } from "./command-table.ts";
import type { PartTarget } from "../parts/part-commands.ts";
import type { TurnLog } from "../../log/writing/turn-log.ts";

export interface ControlTarget extends PartTarget {
  /** Resolves when the operation's turn is durable. */
  operate(operation: Operation): Promise<Outcome<unknown>>;
  /** Resolves when a snapshot with all turns so far has been taken, or could not be. */
  snapshot(): Promise<void>;
  purge(node: NodeWriter): Promise<PurgedFiles>;
  /** Only in a running node. */
  log?(): Pick<TurnLog, "unavailableReason" | "isStalled" | "protectSegments"> | null;
  /** Only in a running node whose log is in PostgreSQL. */
  readonly names?: BackupNames | undefined;
  /** Whether turns that a snapshot replaces are kept. */
  readonly keepsHistory?: boolean;
  /** Set if the commands are carried out on the log of a node that does not run. */
  readonly isStopped?: true;
  /** More fields for the answer to `status`, such as the node's addresses. */
  status(): object;
  /** Only in a running node. See `Driver.waits`. */
  waits?(): readonly InputWait[];
}

/** A running node can do nothing else while it answers. Reaching any of these limits takes about ten milliseconds. */
const runningLimits: ReadLimits = { maxMeasured: 20_000, maxSleepers: 100, maxEntries: 1_000, yieldsToTurns: false };
const snapshotAnswerMs = 2_000;
/** How long the result of a snapshot waits for its caller, which may be gone. */
const keepSnapshotResultMs = 5_000;
/** This is shorter than the caller's timeout, after which it would take the process for hung. */
const stalledAnswerMs = 7_000;

/** The returned function takes any JSON value. Its errors: MK_USAGE, and those of the command. */
export function controlHandler(target: ControlTarget): (request: unknown) => Promise<unknown> {
  const { kernel, names } = target;
  // The file is loaded now, because a deployment may replace it later.
  const part =
    kernel.options.part && import("../parts/part-commands.ts").then(({ PartCommands }) => new PartCommands(target));
  const node: NodeWriter = {
    kernel,
    limits: runningLimits,
    process: { status: () => target.status(), waits: () => target.waits?.() ?? [], part },
    operate: (operation) => operateDurably(target, operation),
    snapshot: sharedSnapshot(target, () => target.snapshot()),
    purge: () => target.purge(node),
    shortage: () => target.log?.()?.unavailableReason ?? undefined,
    protectSegments: () => target.log?.()?.protectSegments(),
    names: names && { search: sharedSnapshot(target, () => names.search()), blanks: () => blanksOf(names) },
    isStopped: target.isStopped === true,
  };
  return async (request) => {
    const row = validRow(request);
    const answer = row.answer(node, request);
    return row.writes ? unlessStalled(target, answer) : answer;
  };
}

/** Errors: MK_NODE_SILENT if the answer waits for a log that cannot be written. The command goes on all the same. */
function unlessStalled(target: ControlTarget, answer: unknown): Promise<unknown> {
  return new Promise((resolve, reject) => {
    const check = (): void => {
      const log = target.log?.();
      if (log?.isStalled !== true) return;
      const remedy = "The node goes on by itself when the log can grow, and then finishes the command. Do not kill it.";
      const details = { pid: process.pid, ended: false };
      reject(new MaceKenError("MK_NODE_SILENT", `the node runs, but ${log.unavailableReason}`, { details, remedy }));
    };
    const timer = setTimeout(check, stalledAnswerMs).unref();
    void Promise.resolve(answer)
      .then(resolve, reject)
      .finally(() => clearTimeout(timer));
  });
}

/** Answers a request that only reads, for a kernel that was loaded from its log. Errors: MK_USAGE, MK_PATH_UNKNOWN. */
export async function answerFromState(kernel: KernelView, request: ControlRequest): Promise<unknown> {
  const row = validRow(request);
  assert(!row.writes, "a command that writes needs the lock of the log");
  return (row as AnyRow<NodeReader>).answer(storedReader(kernel), request);
}

/** Nothing waits for a kernel that was loaded from its log, so only the number of sleeping keys that it reads is limited. */
export function storedReader(kernel: KernelView): NodeReader {
  return { kernel, limits: { maxMeasured: Infinity, maxSleepers: 10_000, maxEntries: Infinity, yieldsToTurns: false } };
}

function validRow(request: unknown): AnyRow<NodeWriter> {
  const row = findRow<AnyRow<NodeWriter>>(commandTable, request);
  if (row === undefined) throw unknownCommand();
  validate(row, request);
  return row;
}

/** A snapshot may take longer than the caller waits. The caller then asks again, and gets the result of the same snapshot. */
function sharedSnapshot(target: ControlTarget, take: () => Promise<void>): NodeWriter["snapshot"] {
  let running: Promise<boolean> | undefined;
  const forgetLater = async (snapshot: Promise<boolean>): Promise<void> => {
    await Promise.allSettled([snapshot]);
    await delay(keepSnapshotResultMs, undefined, { ref: false });
    if (running === snapshot) running = undefined;
  };
  return async () => {
    if (running === undefined) {
      running = take().then(() => true);
      void forgetLater(running);
    }
    const done = await Promise.race([running, delay(snapshotAnswerMs, false, { ref: false })]);
    if (done) running = undefined;
    const shortage = done ? undefined : target.log?.()?.unavailableReason;
    return { done, keepsHistory: target.keepsHistory === true, ...(shortage && { shortage }) };
  };
}

function blanksOf(names: BackupNames): BlanksAnswer {
  const found = names.blanks();
  if (found === undefined) return {};
  const definitions = Array.from(found.definitions, ([shape, bytes]) => [shape, bytes.toBase64()] as const);
  return { turn: found.turn, definitions };
}

async function operateDurably(target: ControlTarget, operation: Operation): Promise<void> {
  const outcome = await target.operate(operation);
  if (outcome.ok) return;
  const isStopped = outcome.error instanceof MaceKenError && outcome.error.code === "MK_CLIENT_STOPPED";
  throw isStopped
    ? new MaceKenError("MK_NODE_SILENT", "the node stopped before it could say that this is durable", {
        details: { pid: process.pid, ended: true },
      })
    : outcome.error;
}
