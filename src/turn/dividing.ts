/**
 * Makes the states of new parts out of the state of a node, or those of its old parts, for a restore. Each new part keeps its own
 * services and their pending work (work-owners.ts), so nothing runs twice or not at all (K9, K10). Calls between services that are
 * now in different parts become calls between these parts. Messages that were under way between old parts go straight to the part
 * that has their service (K3), so the new parts begin without channels to each other. Part 0 keeps the channels to other nodes. If these
 * go on, it also relays each open call between another node and a key that leaves part 0. Runs no code of the program.
 */
import { type Address, nodeOfAddress } from "../base/address.ts";
import { MaceKenError } from "../base/error.ts";
import { indexOfPart, nameOfPart } from "../base/part.ts";
import { upkeepService } from "../base/service-key.ts";
import { touch } from "../heap/changes/barrier.ts";
import type { ActiveTurn } from "./running/active-turn.ts";
import { removeLetter } from "./state/dead-letters.ts";
import { isFinalCall, withFinalMark } from "./state/final-calls.ts";
import { forgetKey } from "./state/kept-answers.ts";
import {
  type Arrival,
  claim,
  getOrCreateHistory,
  type NodeState,
  type Origin,
  ReplyState,
  type RestoredWith,
} from "./state/node-state.ts";
import { readPayload } from "./state/payload.ts";
import { type DivisionPlan, heirOf, isLeaving, type WorkOwners } from "./work-owners.ts";
import type { StoredList } from "./state/key-tables.ts";

/** The calls that an old part has made, by their numbers. */
interface Calls {
  /** Which new part waits for each. */
  readonly callers: Map<number, number>;
  /** Which new part will answer each. */
  readonly servers: Map<number, number>;
  /** The calls whose answer is on its way. */
  readonly answered: Set<number>;
}

type NodeOrigin = Extract<Origin, { kind: "node" }>;

/** Call `learn` for each old part in order, then `deliver` or `lose` for each message between them, then `divide`. */
export class Division {
  readonly #plan: DivisionPlan;
  readonly #id: string;
  readonly #calls: readonly Calls[];
  /** Messages from an earlier restore that are still stored in old parts, because those parts have not started since. */
  readonly #untaken: [from: number | undefined, to: number, payload: Uint8Array][] = [];
  /** By new part. */
  readonly #arrivals: readonly Arrival[][];
  readonly #lost: readonly { readonly node: string; readonly payload: Uint8Array }[][];
  /** For each call of another node that part 0 relays: the number under which part 0 waits for the answer. */
  readonly #relayed = new Map<Origin, number>();

  /** `id`: tells the parts of this restore from those of others. */
  constructor(plan: DivisionPlan, id: string) {
    this.#plan = plan;
    this.#id = id;
    this.#calls = Array.from({ length: plan.before }, () => ({
      callers: new Map(),
      servers: new Map(),
      answered: new Set(),
    }));
    this.#arrivals = Array.from({ length: plan.count }, () => []);
    this.#lost = Array.from({ length: plan.count }, () => []);
  }

  learn(state: NodeState, owners: WorkOwners): void {
    const index = state.part?.index ?? 0;
    const { callers, answered } = this.#calls[index]!;
    for (const [call, reply] of owners.replies) callers.set(call, owners.of(reply));
    for (const message of state.local.values()) if ("call" in message) answered.add(message.call);
    for (const [origin, { part }] of owners.origins) {
      const from = this.#callerOf(origin, state);
      if (from !== undefined && origin.kind !== "external") this.#calls[from]!.servers.set(origin.call, part);
    }
    for (const { payload, origin } of state.restoredWith?.arrivals ?? []) {
      const hasSender =
        origin !== undefined && (origin.kind === "node" || (origin.kind === "local" && origin.call !== 0));
      this.#untaken.push([hasSender ? this.#callerOf(origin, state) : undefined, index, payload.slice()]);
    }
    if (index === this.#plan.before - 1) for (const message of this.#untaken.splice(0)) this.deliver(...message);
  }

  /** A message that the old part `from` has sent and `to` has not consumed. Its values stay bytes, because only the program can decode them all. */
  deliver(from: number | undefined, to: number, payload: Uint8Array): void {
    const message = readPayload(payload);
    if (message.kind === "outcome") {
      const { callers, answered } = this.#calls[to]!;
      const caller = callers.get(message.call);
      answered.add(message.call);
      if (caller !== undefined) this.#arrivals[caller]!.push({ payload });
    } else if (message.kind === "request") {
      // Rows of global lists and requests for them are about the old parts. Part 0 asks the new ones for all their rows.
      if (message.service === upkeepService) return;
      // The other node may have got it after the backup.
      if (isLeaving(message) && !this.#plan.keepsPeers)
        return this.lose(to, nodeOfAddress(message.service as Address), payload);
      const part = heirOf(message.service, to, this.#plan);
      if (from !== undefined) this.#calls[from]!.servers.set(message.call, part);
      this.#arrivals[part]!.push({ payload, origin: this.#originIn(part, from, message.call) });
    }
  }

  /** A message for `node` that may have arrived or not. It becomes a dead letter in the part with this number. */
  lose(part: number, node: string, payload: Uint8Array): void {
    this.#lost[part]!.push({ node, payload });
  }

  /** The old part that waits for this answer; undefined if it is for a client or another node, or is no longer expected. */
  #callerOf(origin: Origin, state: NodeState): number | undefined {
    if (origin.kind !== "node") return origin.kind === "local" ? (state.part?.index ?? 0) : undefined;
    return isCurrent(origin, state) ? this.#oldPart(origin.node) : undefined;
  }

  #oldPart(name: string): number | undefined {
    const { node, before: count } = this.#plan;
    return count === 1 ? undefined : indexOfPart({ node, index: 0, count }, name);
  }

  /** Whether this is the name of a node other than the one that is divided. */
  #isPeer(name: string): boolean {
    return name !== "" && this.#oldPart(name) === undefined;
  }

  /** Where the new part `server` sends the answer to a call of the old part `from`. */
  #originIn(server: number, from: number | undefined, call: number): Origin {
    const caller = from === undefined ? undefined : this.#calls[from]!.callers.get(call);
    if (caller === undefined) {
      // If the handler fails, later messages from the same part wait behind this one (K4).
      const isFromOther = from !== undefined && from !== server % this.#plan.before;
      return isFromOther
        ? { kind: "node", node: nameOfPart(this.#plan.node, from), call: 0 }
        : { kind: "local", call: 0 };
    }
    return caller === server
      ? { kind: "local", call }
      : { kind: "node", node: nameOfPart(this.#plan.node, caller), call };
  }

  /**
   * Returns a function that makes this state into that of a new part, inside a turn. Call it for one part after the other, in order: it
   * replaces the tables, and leaves the program's objects as they are. `peers`: the nodes with which the old part has channels.
   */
  divide(state: NodeState, owners: WorkOwners, peers: readonly string[]): (turn: ActiveTurn, part: number) => void {
    const whole = { ...state } as NodeState;
    return (turn, part) => {
      const { keepsPeers } = this.#plan;
      keepOwn(turn, whole, owners, part);
      if (!keepsPeers) loseLeaving(turn);
      else if (part === 0) this.#relayCalls(turn, whole, owners);
      const written = touch(state);
      written.part = { index: part, count: this.#plan.count };
      delete written.towardsParts;
      written.restoredWith = this.#restoredWith(turn, whole, part);
      for (const [origin, server] of owners.origins) if (server.part === part) this.#redirect(origin, part, whole);
      for (const reply of owners.replies.values())
        if (owners.of(reply) === part) this.#expect(turn, reply, part, whole);
      for (const { node, payload } of this.#lost[part]!)
        turn.addLetter({ kind: "undelivered", node, payload }, "MK_PEER_LOST", 0);
      if (part === 0) written.histories = pick(whole.histories, (_, peer) => this.#oldPart(peer) === undefined);
      else {
        // Only part 0 talks with other nodes, so this part must never answer one directly.
        delete written.histories;
        for (const peer of peers)
          if (this.#oldPart(peer) === undefined)
            touch(getOrCreateHistory(state, peer)).begun = (whole.histories?.get(peer)?.begun ?? 0) + 1;
      }
    };
  }

  #restoredWith({ turnNumber }: ActiveTurn, { restoredWith: earlier }: NodeState, part: number): RestoredWith {
    const restored: RestoredWith = { id: this.#id, arrivals: this.#arrivals[part]!, lastId: Infinity };
    if (!this.#plan.keepsPeers || part > 0) return restored;
    // A node that grows twice without a start has written no log in between.
    const hasStarted = earlier?.lastId !== Infinity;
    return { ...restored, grownAfterTurn: (hasStarted ? undefined : earlier.grownAfterTurn) ?? turnNumber - 1 };
  }

  /** In part 0: stores what it would have stored if it had forwarded each open call between a peer and another part (routes.ts). */
  #relayCalls(turn: ActiveTurn, whole: NodeState, owners: WorkOwners): void {
    const { node: own } = this.#plan;
    for (const reply of owners.replies.values()) {
      const { call, node, what } = reply;
      const caller = owners.of(reply);
      if (caller === 0 || !this.#isPeer(node) || this.#calls[0]!.answered.has(call)) continue;
      // The peer answers with the number that the call has had from the beginning.
      relay(turn, new ReplyState(call, node, what), { kind: "node", node: nameOfPart(own, caller), call });
    }
    for (const [origin, { part, what }] of owners.origins) {
      if (part === 0 || origin.kind !== "node" || !this.#isPeer(origin.node)) continue;
      if (origin.call === 0 || !isCurrent(origin, whole)) continue;
      const id = turn.nextId();
      const call = isFinalCall(origin) ? withFinalMark(id) : id;
      this.#relayed.set(origin, call);
      const address = what.includes("/") ? what : `${own}/${what}`;
      relay(turn, new ReplyState(call, nameOfPart(own, part), address), { ...origin });
    }
  }

  /** Changes the origin in place, because a call and its deferred reply must keep the same origin. */
  #redirect(origin: Origin, part: number, whole: NodeState): void {
    if (origin.kind === "external") return;
    const isOfPeer = origin.kind === "node" && this.#isPeer(origin.node);
    if (isOfPeer && (part === 0 || !this.#plan.keepsPeers)) return;
    const now: Origin = isOfPeer
      ? { kind: "node", node: nameOfPart(this.#plan.node, 0), call: this.#relayed.get(origin) ?? 0 }
      : this.#originIn(part, this.#callerOf(origin, whole), origin.call);
    const written = touch(origin) as { node?: string; begun?: number };
    delete written.node;
    delete written.begun;
    Object.assign(written, now);
  }

  /** Notes from where the answer will come, or ends the call if none will. */
  #expect(turn: ActiveTurn, reply: ReplyState, part: number, whole: NodeState): void {
    const { call, node, what } = reply;
    // After a restore, the first turn of part 0 ends its calls to other nodes.
    if (part === 0 && this.#isPeer(node)) return;
    const { servers, answered } = this.#calls[whole.part?.index ?? 0]!;
    const server = this.#plan.keepsPeers && this.#isPeer(node) ? 0 : servers.get(call);
    const next = server === undefined || server === part ? "" : nameOfPart(this.#plan.node, server);
    if (next !== node) Object.assign(touch(reply), { node: next });
    if (node === "" || server !== undefined || answered.has(call)) return;
    const error = new MaceKenError(
      "MK_PEER_LOST",
      `this node was restored from a backup before it got an answer to ${what}`,
    );
    turn.addLocal({ call, outcome: { ok: false, error } });
  }
}

/** False if the channel has started again since the request came. */
function isCurrent({ node, begun }: NodeOrigin, { histories }: NodeState): boolean {
  return begun === histories?.get(node)?.begun;
}

/** Forwards the answer of `reply` to `origin`. */
function relay({ state }: ActiveTurn, reply: ReplyState, origin: Origin): void {
  claim(reply, { forward: origin });
  state.calls.set(reply.call, reply);
}

/** Gives the state new tables, with what `whole` has for this part. Sessions of clients and paused effects are for all parts. */
function keepOwn(turn: ActiveTurn, whole: NodeState, owners: WorkOwners, part: number): void {
  const { state } = turn;
  const isOwn = (work: object): boolean => owners.of(work) === part;
  const { answers, suspended, holds, refused, letterBytes, ended, lists } = whole;
  const written = Object.assign(touch(state), {
    services: pick(whole.services, () => part === 0),
    keyed: pick(whole.keyed, isOwn),
    timers: pick(whole.timers, isOwn),
    calls: pick(whole.calls, isOwn),
    local: pick(whole.local, (message) => owners.ofMessage(message) === part),
    deferred: pick(whole.deferred, (request) => owners.ofRequest(request) === part),
    effects: pick(whole.effects, (effect) => owners.ofEffect(effect) === part),
    keys: new Map(whole.keys),
    dead: new Map(whole.dead),
    letterBytes: letterBytes ?? 0,
    ...(suspended && { suspended: new Set([...suspended].filter(isOwn)) }),
    ...(holds && { holds: pick(holds, ({ call }) => isOwn(call)) }),
    ...(ended && { ended: pick(ended, (_, service) => isOwn(service)) }),
    ...(lists && { lists: listsOf(lists, (name) => owners.ofName(name) === part) }),
    ...(refused && { refused: copyOfCounts(refused) }),
    ...(answers && { answers: { ...answers, files: copyOfCounts(answers.files) } }),
  });
  // `grown` describes records of the old log, and refers to objects of any key.
  delete written.grown;
  const erasing = [...(whole.erasing ?? [])].filter((name) => owners.ofName(name) === part);
  if (erasing.length > 0) written.erasing = new Set(erasing);
  else delete written.erasing;
  for (const key of whole.keys.keys()) if (owners.ofKey(key) !== part) forgetKey(state, key);
  for (const [id, letter] of whole.dead) if (owners.ofLetter(letter) !== part) removeLetter(state, id);
}

/** The rows of the part's own keys. Part 0 asks the other parts for theirs when it starts (lists/global-rows.ts). */
function listsOf(lists: ReadonlyMap<string, StoredList>, isOwn: (name: string) => boolean): Map<string, StoredList> {
  const own = new Map<string, StoredList>();
  for (const [id, { copies: _, partsToAsk: __, ...list }] of lists)
    own.set(id, { ...list, rows: pick(list.rows, (_rows, name) => isOwn(name)) });
  return own;
}

/** Messages that part 0 has yet to pass on become dead letters, because the other node may have got them after the backup. */
function loseLeaving(turn: ActiveTurn): void {
  const { state } = turn;
  for (const [id, message] of state.local) {
    if (!("request" in message) || !isLeaving(message.request)) continue;
    const { service, method, args, sender } = message.request;
    state.local.delete(id);
    turn.addLetter({ kind: "request", service, method, args, sender }, "MK_PEER_LOST", 0);
  }
}

function pick<K, V>(table: ReadonlyMap<K, V> | undefined, isWanted: (value: V, key: K) => boolean): Map<K, V> {
  const picked = new Map<K, V>();
  for (const [key, value] of table ?? []) if (isWanted(value, key)) picked.set(key, value);
  return picked;
}

function copyOfCounts<K, V extends object>(counts: ReadonlyMap<K, V>): Map<K, V> {
  return new Map(Array.from(counts, ([key, count]) => [key, { ...count }]));
}
