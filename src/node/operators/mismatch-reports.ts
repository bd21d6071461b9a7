/** The messages that do not fit between this app and others, for `status` and the overview. */
import { type Address, nodeOfAddress } from "../../base/address.ts";
import { firstLine } from "../../base/error.ts";
import { splitHandler } from "../../base/service-key.ts";
import { wallMs } from "../../base/timers-node.ts";
import type { KernelView } from "../../kernel/kernel-view.ts";
import { formatNames } from "../../observe/format/format-names.ts";
import { joinedBy } from "../../observe/state/merged.ts";
import { isRefusedQuotaFull } from "../../turn/state/dead-letters.ts";
import { mismatchOf, readLetter, separateShares } from "../../turn/state/letter-inputs.ts";
import type { DeadLetter } from "../../turn/state/node-state.ts";
import { canRetry, isHeldLetter, isRetriedByNode } from "../../turn/work/letter-view.ts";
import { inSlices } from "../process/slices.ts";
import type { Attention } from "./dashboard-data.ts";
import { stubCounts } from "../../turn/sorted/letter-entries.ts";

export interface MismatchReport {
  /**
   * "resent": calls of this node that it sends again by itself. "held": such calls that wait for an operator. "refused": the
   * recent refusals by this node. "kept": the one-way messages that it has refused, and has as dead letters. "full": the same, while there
   * is no room for more. "stalled": the messages of this node that wait, because the peer has no room for one that it has refused.
   */
  readonly state: "resent" | "held" | "refused" | "kept" | "full" | "stalled";
  /** The other node, or this one. */
  readonly peer: string;
  /** One of the messages, such as `invoices/7.charge`. The others have the same method and the same code. */
  readonly message: string;
  readonly error: string;
  readonly count: number;
  readonly since: string;
}

const maxReports = 20;

function keyOf({ state, peer, message, error }: Omit<MismatchReport, "count" | "since">): string {
  return `${state} ${peer} ${splitHandler(message).method} ${/MK_\w+/.exec(error)?.[0]}`;
}

export const mergeMismatches = joinedBy<MismatchReport>(keyOf, { since: (times) => times.toSorted()[0]! });

type Tally = Omit<MismatchReport, "count" | "since"> & { count: number; since: number };

const stops = ({ state }: Tally): number => Number(state === "full" || state === "stalled");

/** Those that stop a channel, and then the most frequent ones. */
export async function mismatchReports(kernel: KernelView): Promise<MismatchReport[]> {
  const { state, refusals } = kernel;
  const tallies = new Map<string, Tally>();
  const add = (tally: Tally | undefined): void => {
    if (tally === undefined) return;
    const key = keyOf(tally);
    const { count = 0, since = Infinity } = tallies.get(key) ?? {};
    tallies.set(key, { ...tally, count: count + tally.count, since: Math.min(since, tally.since) });
  };
  if (state.refused?.size) await inSlices(state.dead.values(), (letter) => add(tallyOfLetter(kernel, letter)));
  for (const [tag, count] of stubCounts(state)) {
    // One stub stands for all of its message that are on disk.
    const [stub] = kernel.keys.stubsOnDisk([tag]);
    const tally = stub && tallyOfLetter(kernel, stub);
    add(tally && { ...tally, count });
  }
  for (const { peer, service, method, code, reason, count, since } of refusals.recent(wallMs()))
    add({ state: "refused", peer, message: `${service}.${method}`, error: `${code}: ${reason}`, count, since });
  for (const { peer, outbox } of kernel.channels.all()) {
    const stall = kernel.peers.stallOf(peer);
    if (stall === undefined) continue;
    const { message, error, since } = stall;
    add({ state: "stalled", peer, message, error, count: outbox.length, since });
  }
  const frequent = [...tallies.values()].sort((a, b) => stops(b) - stops(a) || b.count - a.count).slice(0, maxReports);
  return frequent.map((tally) => ({
    ...tally,
    message: formatNames(tally.message),
    error: firstLine(tally.error),
    since: new Date(tally.since).toISOString(),
  }));
}

function tallyOfLetter({ state, options, limits }: KernelView, letter: DeadLetter): Tally | undefined {
  const here = options.part?.node ?? options.name;
  const { error, at } = letter;
  const { kind, input } = readLetter(letter);
  if (kind === "request" && input.refused !== undefined) {
    const peer = input.sender.kind === "node" ? input.sender.name! : here;
    const isFull = input.refused.share === separateShares.oneWay && isRefusedQuotaFull(state, limits);
    const message = `${input.service}.${input.method}`;
    return { state: isFull ? "full" : "kept", peer, message, error, count: 1, since: at };
  }
  const mismatch = mismatchOf(letter);
  if (mismatch === undefined || !isHeldLetter(letter)) return undefined;
  const { to, since } = mismatch;
  const peer = to.includes("/") ? nodeOfAddress(to as Address) : here;
  const message = to.slice(to.indexOf("/") + 1);
  const isResent = isRetriedByNode(state, letter) && canRetry(state, letter);
  return { state: isResent ? "resent" : "held", peer, message, error, count: 1, since };
}

/** In words. `what` is the same in all parts, so that the overview can merge their notices. */
export function mismatchNotice({ state, peer, message, error, count, since }: MismatchReport): Attention {
  const { method } = splitHandler(message);
  const calls = count === 1 ? "1 call waits" : `${count} calls wait`;
  const letters = count === 1 ? "1 dead letter" : `${count} dead letters`;
  const retry = "Deploy versions that fit, and then retry the dead letters that are still wanted.";
  const [what, amount, remedy] = {
    resent: [`${peer} refuses ${method}`, calls, "Deploy versions that fit. The calls then go on by themselves."],
    held: [`${peer} has refused ${method}`, `${calls} for an operator`, retry],
    refused: [
      `This node has refused ${method} of ${peer}`,
      count === 1 ? "1 refusal" : `${count} refusals`,
      `Roll back the change of this message, or talk to the team of ${peer}. This notice ends ten minutes after the last refusal.`,
    ],
    kept: [`Refused ${method} of ${peer} is kept`, letters, retry],
    full: [
      `Refused ${method} of ${peer} is kept`,
      `${letters}, and no room for more, so further messages wait at their sender`,
      "Deploy versions that fit, and then retry the dead letters. Dropping them also makes room.",
    ],
    stalled: [
      `${peer} refuses ${method}, and has no room for more dead letters`,
      count === 1 ? "1 message waits here" : `${count} messages wait here`,
      `Deploy versions that fit, or retry or drop the dead letters of ${peer}. Nothing is lost.`,
    ],
  }[state] as [string, string, string];
  const notice = { what, why: `${error}; ${amount}`, remedy, sinceMs: Date.parse(since) };
  return state === "refused" ? { level: "warn", ...notice } : { level: "bad", ...notice, see: "dead" };
}
