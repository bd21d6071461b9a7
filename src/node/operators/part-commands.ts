/**
 * The commands that only a part of a node answers: it passes an operator's command on to another part, and gives its own
 * share of the node's metrics and dashboard (whole-node.ts). A part that does not answer is given up after some seconds.
 */
import { hostname } from "node:os";
import { MaceKenError } from "../../base/error.ts";
import { clearTimeout, setTimeout } from "../../base/timers-node.ts";
import type { Driver } from "../../driver/driver.ts";
import type { Kernel } from "../../kernel/kernel.ts";

export type PartRequest =
  | { readonly command: "of part"; readonly part: number; readonly request: unknown; readonly waitMs?: number }
  /** With `machine`, only a part on that machine has a text. */
  | { readonly command: "own metrics"; readonly machine?: string }
  | { readonly command: "own dashboard"; readonly question: unknown };

/** The answer to "own metrics" and "own dashboard". */
export interface PartShare {
  readonly pid: number;
  readonly host: string;
  readonly text?: string;
}

export interface PartTarget {
  readonly kernel: Kernel;
  readonly driver?: Pick<Driver, "passed">;
  readonly parts?: { ask(index: number, request: unknown): Promise<unknown> } | undefined;
  readonly http?: { ownMetrics(): Promise<string>; ownAnswer(question: unknown): Promise<string> };
}

/** The parts that one `maceken run` has started share a port, and have the same word here. */
export const thisMachine = `${process.ppid}@${hostname()}`;

/** Less than the command line waits. */
const defaultWaitMs = 8_000;
const mostWaitMs = 60_000;
const whereItIs =
  "It may be starting or moving. `maceken status` shows where each part runs, and the node's notes say why one does not.";

/** Errors: MK_USAGE, those of the command, MK_NODE_NOT_RUNNING if it was not sent, MK_NODE_SILENT if it may have been done. */
export async function answerAsPart(target: PartTarget, asked: PartRequest): Promise<unknown> {
  const own: PartShare = { pid: process.pid, host: hostname() };
  if (asked.command === "of part") return passOn(target, asked);
  if (asked.command === "own dashboard") return { ...own, text: await target.http!.ownAnswer(asked.question) };
  return (asked.machine ?? thisMachine) === thisMachine ? { ...own, text: await target.http!.ownMetrics() } : own;
}

async function passOn(
  { kernel, driver, parts }: PartTarget,
  { part, request, waitMs = defaultWaitMs }: Extract<PartRequest, { readonly command: "of part" }>,
): Promise<unknown> {
  const { node, index, count } = kernel.options.part!;
  const isPassedTwice = (request as { readonly command?: unknown } | null)?.command === "of part";
  if (!Number.isInteger(part) || part < 0 || part >= count || isPassedTwice || !(waitMs > 0 && waitMs <= mostWaitMs))
    throw new MaceKenError("MK_USAGE", `the request has to name one part of ${node}, from 0 to ${count - 1}`, {
      remedy: "Use the same version of maceken as the node.",
    });
  let timer: NodeJS.Timeout | undefined;
  const late = new Promise<never>((_, reject) => {
    const error = new MaceKenError("MK_NODE_SILENT", `part ${part} has not answered for ${waitMs / 1000} s`, {
      remedy: "A handler may be running all this time, or its process is suspended or cut off.",
    });
    timer = setTimeout(() => reject(error), waitMs).unref();
  });
  try {
    return await Promise.race([parts!.ask(part, request), late]);
  } catch (error) {
    const { code, message } = error as MaceKenError;
    if (code === "MK_CLIENT_STOPPED") throw new MaceKenError("MK_NODE_SILENT", message, { remedy: whereItIs });
    if (code !== "MK_HELD_BACK" || part === index || driver!.passed?.awayMs(part) === undefined) throw error;
    throw new MaceKenError("MK_NODE_NOT_RUNNING", `part ${part} cannot be reached`, { remedy: whereItIs });
  } finally {
    clearTimeout(timer);
  }
}
