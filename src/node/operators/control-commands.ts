/**
 * Answers the requests that an operator sends to a running node over the control socket, and the same questions about a
 * directory that was read without running its node. Answers are JSON. Requests that change something go through the
 * kernel as a system turn, and are answered when that turn is durable.
 */
import { MaceKenError } from "../../base/error.ts";
import type { Outcome } from "../../base/rejection.ts";
import { delay } from "../../base/timers-node.ts";
import type { Operation } from "../../kernel/contract/kernel-input.ts";
import type { KernelView } from "../../kernel/kernel-view.ts";
import { effectReports } from "../../observe/state/effects.ts";
import { inspectState } from "../../observe/state/inspect.ts";
import { isOwnPart } from "../../observe/state/own-parts.ts";
import { peerReports } from "../../observe/state/peers.ts";
import { deferredReports } from "../../observe/state/deferred.ts";
import { suspendedCallReports } from "../../observe/state/suspended.ts";
import { timerReports } from "../../observe/state/timers.ts";
import { findWaitingCall } from "../../turn/state/suspended-call.ts";
import { deadLetterReports, operateOnLetters, type DeadQuestion, type DeadRequest } from "./dead-letters.ts";
import { operateOnEffects, pauseEffects, type EffectRequest, type PauseRequest } from "./effect-commands.ts";
import type { PartRequest, PartTarget } from "./part-commands.ts";
import type { OutsideEffects } from "../effects/outside-effects.ts";

export type ControlRequest =
  | { readonly command: "status" | "peers ls" | "snapshot" }
  | DeadQuestion
  | {
      readonly command: "inspect";
      readonly path: string;
      readonly depth?: number;
      readonly items?: number;
      readonly skip?: number;
      /** False leaves out the pending work, which takes long to describe where there is much. */
      readonly pending?: false;
    }
  | DeadRequest
  | { readonly command: "frames ls" | "deferred ls" | "timers ls" | "effects ls"; readonly after?: number }
  | EffectRequest
  | PauseRequest
  | PartRequest
  | { readonly command: "frames cancel"; readonly id: number }
  | { readonly command: "peers forget"; readonly peer: string };

export interface ControlTarget extends PartTarget {
  readonly effects: Pick<OutsideEffects, "progressOf" | "hurry" | "resume">;
  /** Resolves when the operation's turn is durable. */
  operate(operation: Operation): Promise<Outcome<unknown>>;
  /** Resolves when a snapshot has been taken, or could not be. */
  snapshot(): Promise<void>;
  /** Whether turns that a snapshot replaces are kept. */
  readonly keepsHistory?: boolean;
  /** More fields for the answer to `status`, such as the node's addresses. */
  status(): object;
}

export function controlHandler(target: ControlTarget): (request: unknown) => Promise<unknown> {
  let snapshot: Promise<"done"> | undefined;
  const operate = (operation: Operation): Promise<void> => operateDurably(target, operation);
  // Now, because a deployment may replace the files later.
  const asPart = target.kernel.options.part && import("./part-commands.ts");
  return async (request) => {
    const asked = demandTypes(request);
    switch (asked?.command) {
      case "dead retry":
      case "dead drop":
        return operateOnLetters(target.kernel, asked, operate);
      case "effects retry":
      case "effects drop":
        return operateOnEffects(target.kernel, asked, target.effects, operate);
      case "effects pause":
      case "effects resume":
        return pauseEffects(target.kernel, asked, target.effects, operate);
      case "effects ls":
        return effectReports(target.kernel, asked.after ?? 0, liveBounds.mostLetters, (key) =>
          target.effects.progressOf(key),
        );
      case "peers forget": {
        if (target.kernel.channels.get(asked.peer) === undefined)
          throw new MaceKenError("MK_PEER_UNKNOWN", `this node has no peer ${asked.peer}`, {
            remedy: "See `maceken peers ls DIR`.",
          });
        await operate({ kind: "forgetPeer", peer: asked.peer });
        return { name: asked.peer };
      }
      case "frames cancel": {
        const { id } = asked;
        if (findWaitingCall(target.kernel.state, id) === undefined)
          throw new MaceKenError("MK_USAGE", `there is no suspended call ${id}`, {
            remedy: "`maceken calls ls DIR` lists the calls; one that has ended is no longer there.",
          });
        await operate({ kind: "cancelCall", id });
        return { id };
      }
      case "snapshot": {
        // This may take longer than the caller waits. The caller then asks again, and gets the result of the same
        // snapshot.
        snapshot ??= target.snapshot().then(() => "done");
        const done = (await Promise.race([snapshot, delay(snapshotAnswerMs, "not yet", { ref: false })])) === "done";
        if (done) snapshot = undefined;
        return { done, keepsHistory: target.keepsHistory === true };
      }
      case "of part":
      case "own metrics":
      case "own dashboard":
        return asPart === undefined
          ? answerFromState(target.kernel, asked)
          : (await asPart).answerAsPart(target, asked);
      case "status":
        return { ...statusOf(target.kernel), ...reachesOf(target.kernel), ...target.status() };
      case "peers ls":
        return peerReports(target.kernel, true);
      default:
        return answerFromState(target.kernel, asked, liveBounds);
    }
  };
}

const snapshotAnswerMs = 2_000;
/** A request from a socket may be any JSON value, so check its types. Errors: MK_USAGE. */
function demandTypes(request: unknown): ControlRequest | null {
  const { command, path, peer, id, ids, names, all, upTo, after, depth, items, skip, pending } = (request ??
    {}) as Record<string, unknown>;
  const isNumber = (value: unknown): boolean => Number.isSafeInteger(value) && (value as number) >= 0;
  const fits =
    [path, peer].every((value) => value === undefined || typeof value === "string") &&
    [id, upTo, after, depth, items, skip].every((value) => value === undefined || isNumber(value)) &&
    (ids === undefined || (Array.isArray(ids) && ids.every(isNumber))) &&
    (names === undefined || (Array.isArray(names) && names.every((name) => typeof name === "string"))) &&
    (all === undefined || all === true) &&
    (pending === undefined || pending === false);
  const isWhole =
    command === "inspect"
      ? path !== undefined
      : // A request that names no letters must not mean all of them.
        command === "dead retry" || command === "dead drop"
        ? [ids, peer, all].filter((said) => said !== undefined).length === 1
        : command === "effects retry" || command === "effects drop"
          ? ids !== undefined
          : command === "effects pause" || command === "effects resume"
            ? names !== undefined
            : command === "frames cancel"
              ? id !== undefined
              : command !== "peers forget" || peer !== undefined;
  if (fits && isWhole) return request as ControlRequest | null;
  throw new MaceKenError("MK_USAGE", "the request has a part of the wrong type", {
    remedy: "Use the same version of maceken as the node.",
  });
}

/**
 * Limits for a running node, which can do nothing else while it answers: the number of objects measured, and of dead
 * letters listed. Each takes about ten milliseconds.
 */
const liveBounds: AnswerBounds = { mostMeasured: 20_000, mostLetters: 1_000 };

interface AnswerBounds {
  readonly mostMeasured: number;
  readonly mostLetters: number;
}

/** Answers the requests that only read. Errors: MK_USAGE, MK_PATH_UNKNOWN. */
export function answerFromState(
  kernel: KernelView,
  request: ControlRequest | null,
  bounds: AnswerBounds = { mostMeasured: Infinity, mostLetters: Infinity },
): unknown {
  switch (request?.command) {
    case "inspect": {
      const { path, depth, items, skip = 0, pending = true } = request;
      const shown = { ...(depth === undefined ? {} : { depth }), ...(items === undefined ? {} : { items }), skip };
      const measuring = { heap: kernel.heap, mostObjects: bounds.mostMeasured };
      const isLive = bounds.mostMeasured < Infinity;
      return inspectState(kernel.state, path, { ...shown, isLive }, measuring, pending);
    }
    case "dead ls":
      return deadLetterReports(kernel, request, bounds.mostLetters);
    case "frames ls":
      return suspendedCallReports(kernel.state, request.after ?? 0, bounds.mostLetters);
    case "deferred ls":
      return deferredReports(kernel.state, request.after ?? 0, bounds.mostLetters);
    case "timers ls":
      return timerReports(kernel.state, request.after ?? 0, bounds.mostLetters);
    case "effects ls":
      return effectReports(kernel, request.after ?? 0, bounds.mostLetters);
    case "peers ls":
      return peerReports(kernel, false);
    case "status":
      return statusOf(kernel);
    default:
      throw new MaceKenError("MK_USAGE", "the node does not know this command", {
        remedy: "Use the same version of maceken as the node.",
      });
  }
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

function statusOf(kernel: KernelView): object {
  const { state, channels } = kernel;
  return {
    name: kernel.options.name,
    ...(state.part === undefined ? {} : { part: state.part.index }),
    key: kernel.options.peering.key,
    incarnation: state.incarnation,
    version: state.version,
    executed: kernel.executed,
    durable: kernel.durable,
    services: [...state.services.keys()],
    ...(state.keyed === undefined ? {} : { keyedServices: state.keyed.size }),
    peers:
      state.part === undefined
        ? channels.size
        : [...channels.all()].filter(({ peer }) => !isOwnPart(kernel, peer)).length,
    ...waitingOf(channels),
    timers: state.timers.size,
    waitingCalls: state.calls.size,
    suspendedCalls: state.suspended?.size ?? 0,
    deferred: state.deferred.size,
    effects: state.effects.size,
    idempotencyKeys: state.keys.size,
    sessions: state.sessions.size,
    deadLetters: state.dead.size,
    counters: { ...kernel.counters },
  };
}

/** Number and size of all messages that wait for peers. */
function waitingOf(channels: KernelView["channels"]): object {
  let waitingMessages = 0;
  let waitingBytes = 0;
  for (const { length, payloadBytes } of channels.outboxes()) {
    waitingMessages += length;
    waitingBytes += payloadBytes;
  }
  return { waitingMessages, waitingBytes };
}

/**
 * Names of the peers that are unreachable or refused, and of those with so many waiting messages that requests which
 * would send to them are refused.
 */
function reachesOf(kernel: KernelView): object {
  const named = { unreachable: [] as string[], refused: [] as string[] };
  for (const { name, state } of peerReports(kernel, true))
    if (state === "unreachable" || state === "refused") named[state].push(name);
  const full = Array.from(kernel.outboxes.crowded, ({ peer }) => peer);
  return { unreachablePeers: named.unreachable, refusedPeers: named.refused, fullOutboxes: full };
}
