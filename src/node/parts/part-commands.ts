/**
 * The commands that only a part of a node answers: it forwards an operator's command to another part, and gives its own
 * share of the node's metrics and dashboard (operators/whole-node.ts). A part that does not answer is given up after some seconds.
 */
import { hostname } from "node:os";
import { MaceKenError } from "../../base/error.ts";
import type { Driver } from "../../driver/driver.ts";
import type { KernelView } from "../../kernel/kernel-view.ts";
import { causeTexts } from "../../observe/state/missing-parts.ts";
import type { OtherParts } from "./other-parts.ts";
import { waitUntil } from "../process/node-time.ts";

/** The arguments of "of part". */
export interface Forwarded {
  readonly part: number;
  readonly request?: unknown;
  readonly waitMs?: number | undefined;
  /** The request only reads figures, so it is given up as soon as the part's heartbeats stop. */
  readonly isUrgent?: boolean | undefined;
}

/** The answer to "own metrics" and "own dashboard". */
export interface PartShare {
  readonly pid: number;
  readonly host: string;
  readonly text?: string;
}

export interface PartTarget {
  readonly kernel: KernelView;
  readonly driver?: Pick<Driver, "forwarding">;
  readonly parts?: Pick<OtherParts, "ask" | "missing" | "isSilent"> | undefined;
  readonly http?: { ownMetrics(): Promise<string>; ownAnswer(question: unknown): Promise<string> };
}

/** The parts that one `maceken run` has started share a port, and have the same value here. */
export const thisMachine = `${process.ppid}@${hostname()}`;

/** This is shorter than the command line's timeout. */
const defaultWaitMs = 8_000;
const maxWaitMs = 60_000;
const whereItIs = "It may be starting or moving. `maceken status` shows where each part runs.";
const silenceCheckMs = 50;

export class PartCommands {
  readonly #target: PartTarget;

  constructor(target: PartTarget) {
    this.#target = target;
  }

  /** Errors: MK_USAGE, those of the command, MK_NODE_NOT_RUNNING if it was not sent, MK_NODE_SILENT if it may have been done. */
  async forward({ part, request, waitMs = defaultWaitMs, isUrgent }: Forwarded): Promise<unknown> {
    const { kernel, driver, parts } = this.#target;
    const { node, index, count } = kernel.options.part!;
    const command = (request as { readonly command?: unknown } | null)?.command;
    const isForwardedTwice = command === "of part";
    const isValidWait = typeof waitMs === "number" && waitMs > 0 && waitMs <= maxWaitMs;
    if (!Number.isInteger(part) || part < 0 || part >= count || isForwardedTwice || !isValidWait)
      throw new MaceKenError("MK_USAGE", `the request has to name one part of ${node}, from 0 to ${count - 1}`, {
        remedy: "Use the same version of maceken as the node.",
      });
    /** The error names the cause of the part's absence if that is known. */
    const failure = (code: "MK_NODE_SILENT" | "MK_NODE_NOT_RUNNING", what: string, remedy: string): MaceKenError => {
      const missing = parts!.missing(part);
      if (missing === undefined) return new MaceKenError(code, `part ${part} ${what}`, { remedy });
      const message = `part ${part} ${causeTexts[missing.cause]}: ${missing.why}`;
      return new MaceKenError(code, message, { remedy: missing.remedy });
    };
    const silence = (what: string): MaceKenError =>
      failure(
        "MK_NODE_SILENT",
        what,
        "A handler may be running all this time, or its process is suspended or cut off.",
      );
    const isSilent = (): boolean =>
      part !== index && parts!.isSilent(part) && (isUrgent === true || parts!.missing(part) !== undefined);
    if (isSilent()) throw silence("has stopped answering");
    // Any other command may still be carried out, so its answer is worth the whole wait.
    const isGivenUp = (): boolean => (isUrgent === true || command === "status") && isSilent();
    let isSettled = false;
    const late = async (): Promise<never> => {
      await waitUntil(() => isSettled || isGivenUp(), waitMs, silenceCheckMs);
      throw silence(isGivenUp() ? "has stopped answering" : `has not answered for ${waitMs / 1000} s`);
    };
    try {
      return await Promise.race([parts!.ask(part, request), late()]);
    } catch (error) {
      const { code, message } = error as MaceKenError;
      if (code === "MK_CLIENT_STOPPED") throw new MaceKenError("MK_NODE_SILENT", message, { remedy: whereItIs });
      if (code !== "MK_HELD_BACK" || part === index || driver!.forwarding?.awayMs(part) === undefined) throw error;
      throw failure("MK_NODE_NOT_RUNNING", "cannot be reached", whereItIs);
    } finally {
      isSettled = true;
    }
  }

  async ownDashboard(question: unknown): Promise<PartShare> {
    return { pid: process.pid, host: hostname(), text: await this.#target.http!.ownAnswer(question) };
  }

  /** Only a part on `machine` returns its metrics. */
  async ownMetrics(machine: string | undefined): Promise<PartShare> {
    const share: PartShare = { pid: process.pid, host: hostname() };
    if ((machine ?? thisMachine) !== thisMachine) return share;
    return { ...share, text: await this.#target.http!.ownMetrics() };
  }
}
