/**
 * Sends a command to the node if it is running, and otherwise carries it out on the data directory: answers questions from
 * what is on disk, and adds changes to the log.
 */
import { MaceKenError } from "../../base/error.ts";
import { delay } from "../../base/timers-node.ts";
import { sendChecked } from "../../node/operators/release-check.ts";
import type { ControlRequest, CommandAnswer, CommandName } from "../../node/operators/command-table.ts";
import { answerFromState } from "../../node/operators/control-commands.ts";
import { lockOwner, nameOfOwner } from "../../log/disk/directory-lock-node.ts";
import type { LockOwner } from "../../log/disk/data-directory.ts";
import { livingParent } from "../../log/disk/parent-file-node.ts";
import { NodeDisk } from "../../log/disk/disk-node.ts";
import { requireDirectory } from "../../observe/log/read-directory.ts";
import type { LogLocation, StoppedNode } from "../../node/stopped-node.ts";
import { foreignOwner } from "../../node/operators/directory-owner.ts";
import { reach } from "../command/ask-running.ts";
import { loadApp } from "../command/load-app.ts";
import { copiedLogs } from "../command/log-option.ts";
import { readState } from "../command/beside-node.ts";

export interface NodeAnswer<T> {
  readonly answer: T;
  /** False when the answer was read from the directory. */
  readonly running: boolean;
  readonly unknownClasses: readonly string[];
  /** The process that uses the directory although it could not be asked; absent if there is none. */
  readonly holder?: LockOwner;
  /** Given if the answer is from the directory, and further pages or callees follow. Whoever gets it must close it. */
  readonly loaded?: LoadedState;
}

/** A state that was read from a directory, so that further requests need not read the log again. */
export interface LoadedState {
  answer(request: ControlRequest): Promise<unknown>;
  close(): void;
}

/** If the directory has to be read, `app` is loaded first, so that its classes are known. `timeoutMs`: for a running node's answer. */
export async function ask<T>(
  path: string,
  request: ControlRequest,
  app?: string,
  timeoutMs?: number,
): Promise<NodeAnswer<T>> {
  const { directory } = requireDirectory(new NodeDisk(), path);
  const { answer, owner: holder } = await reach(directory, request, timeoutMs).catch(async (error: unknown) => {
    if (!hasEnded(error)) throw error;
    // The node has just ended, so read its state from disk.
    return { answer: undefined, owner: await lockOwner(directory) };
  });
  if (answer !== undefined) return { answer: answer as T, running: true, unknownClasses: [] };
  if (app !== undefined) await loadApp(app);
  // The directory's objects are tracked like a running node's.
  const { installRuntime } = await import("../../async/install.ts");
  installRuntime();
  // The directory may belong to a node that is still starting.
  const { kernel, unknownClasses, sorted } = await readState(directory);
  const loaded: LoadedState = { answer: (next) => answerFromState(kernel.view, next), close: () => sorted.close() };
  try {
    const stored = await loaded.answer(request);
    const result = { answer: stored as T, running: false, unknownClasses, ...(holder && { holder }) };
    const { sleepers } = stored as { readonly sleepers?: object };
    if (request.command.startsWith("history") || sleepers !== undefined) return { ...result, loaded };
    loaded.close();
    return result;
  } catch (error) {
    loaded.close();
    throw error;
  }
}

/**
 * A function that sends one command to the node and returns its answer. Errors: all errors that the node returns,
 * MK_NODE_SILENT.
 */
export type SendOrder = <N extends CommandName>(
  request: ControlRequest & { readonly command: N },
) => Promise<CommandAnswer<N>>;

export interface Done<T> {
  readonly result: T;
  /** False when everything was done in the directory: the work that this made ready runs when the node starts. */
  readonly running: boolean;
}

/** The output of `--json` has the field `running` only if the node is not running. */
export function runningField(running: boolean): { readonly running?: false } {
  return running ? {} : { running };
}

/** How long a command waits for a parent to restart its child. */
const restartTimeoutMs = 30_000;
const restartPollMs = 100;

/**
 * Carries out commands that change something: the running node does, one after the other. On a node that does not run,
 * either all of them are done or none. Errors: MK_NODE_SILENT, those of `Order`, and those of a start.
 */
export async function operate<T>(path: string, action: (order: SendOrder) => Promise<T>): Promise<Done<T>> {
  const { directory } = requireDirectory(new NodeDisk(), path);
  let stopped: StoppedNode | undefined;
  let remote: Send | undefined;
  const order = async (request: ControlRequest): Promise<unknown> => {
    const untilMs = performance.now() + restartTimeoutMs;
    while (stopped === undefined) {
      if (remote !== undefined) return remote(request);
      const { answer, owner: holder } = await reach(directory, request).catch(withUnknownOutcome(request));
      if (answer !== undefined) return answer;
      // A parent's child may take a while to start. It is asked next.
      const hasParent = (await livingParent(directory)) !== undefined;
      if (hasParent && performance.now() < untilMs && foreignOwner(directory) === undefined) {
        await delay(restartPollMs);
        continue;
      }
      if (holder !== undefined) throw unreachableError(holder, path, directory);
      const copied = copiedLogs.get(directory);
      try {
        stopped = await openStopped(copied ?? { directory });
      } catch (error) {
        if (!(error instanceof MaceKenError) || error.code !== "MK_DIRECTORY_LOCKED") throw error;
        // Without a database, a process has just begun to use the directory, and is asked next.
        if (copied !== undefined) remote = throughDatabase(copied.url, copied.node, error);
        else if (hasParent) throw error;
      }
    }
    return stopped.answer(request);
  };
  try {
    const result = await action(order as SendOrder);
    await stopped?.commit();
    return { result, running: stopped === undefined };
  } finally {
    await stopped?.release();
  }
}

async function openStopped(location: LogLocation): Promise<StoppedNode> {
  const { installRuntime } = await import("../../async/install.ts");
  installRuntime();
  const { StoppedNode } = await import("../../node/stopped-node.ts");
  return StoppedNode.open(location);
}

type Send = (request: ControlRequest) => Promise<unknown>;

/** Sends requests to a node that runs where its control socket cannot be reached. `inUse` is the error that names its process. */
function throughDatabase(log: string, node: string, inUse: MaceKenError): Send {
  return async (request) => {
    const { sendThroughDatabase } = await import("../../node/operators/database-commands.ts");
    let whyNotSent = "";
    const send = async (asked: object): Promise<unknown> => {
      const delivery = await sendThroughDatabase(log, node, asked).catch(withUnknownOutcome(request));
      if ("answer" in delivery) return delivery.answer;
      whyNotSent = delivery.whyNotSent;
      return undefined;
    };
    const answer = await sendChecked(node, request, send);
    if (answer !== undefined) return answer;
    const { hostName } = await import("../../database/claim.ts");
    const { details } = inUse;
    const host = (details as { readonly host?: string } | undefined)?.host;
    const why = `${inUse.message}, and \`${request.command}\` could not be sent through the database: ${whyNotSent}`;
    if (host === hostName)
      throw new MaceKenError("MK_NODE_SILENT", `${node} cannot be asked: ${why}`, {
        details,
        remedy:
          "Run the command as the user who runs the node, or as root; outside of Linux also with the node's TMPDIR.",
      });
    throw new MaceKenError("MK_NODE_NOT_RUNNING", `${node} does not run on this machine: ${why}`, {
      details,
      remedy: `Run the same command on ${host ?? "the node's machine"}, as the user who runs the node.`,
    });
  };
}

function unreachableError(holder: LockOwner, path: string, directory: string): MaceKenError {
  const owner = foreignOwner(directory);
  if (owner !== undefined)
    return new MaceKenError(
      "MK_NODE_SILENT",
      `${nameOfOwner(holder)} uses ${path} and answers only the user ${owner}; nothing was done`,
      { details: holder, remedy: "Run the command as the user who runs the node, or as root." },
    );
  return new MaceKenError(
    "MK_NODE_SILENT",
    `${nameOfOwner(holder)} uses ${path} but cannot be asked: it is starting or stopping, or could not open its control socket; nothing was done`,
    {
      details: holder,
      remedy:
        "Try again after a moment; the node's notes say if it has no control socket. If the node runs in a container, run the command there; if it is a systemd service with PrivateTmp, run the command as its user or as root.",
    },
  );
}

function isSilence(error: unknown): error is MaceKenError {
  return error instanceof MaceKenError && error.code === "MK_NODE_SILENT";
}

function hasEnded(error: unknown): boolean {
  return isSilence(error) && (error.details as { readonly ended?: boolean } | undefined)?.ended === true;
}

/** A handler that throws the error on. If the node fell silent after the request was sent, it says that the outcome is unknown. */
export function withUnknownOutcome({ command }: ControlRequest): (error: unknown) => never {
  return (error) => {
    if (!isSilence(error)) throw error;
    const listCommand = `\`maceken ${command.split(" ")[0]!} ls DIR\``;
    let remedy = hasEnded(error)
      ? `Start the node again and check the result (${listCommand}) before you repeat it.`
      : `${error.remedy} Check the result (${listCommand}) before you repeat it.`;
    if (["compact", "purge", "forget"].includes(command))
      remedy = "Repeat the command when the node answers again. That does no harm.";
    const message = `${error.message}; it is not known whether \`${command}\` was done`;
    throw new MaceKenError("MK_NODE_SILENT", message, { details: error.details, remedy });
  };
}
