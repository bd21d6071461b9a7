/**
 * Makes the states of new parts out of the state of a node, or those of its old parts, for a restore. Each new part keeps its own
 * services and their pending work (work-owners.ts), so nothing runs twice or not at all (K9, K10). Calls between services that are
 * now in different parts become calls between these parts. Messages that were under way between old parts go straight to the part
 * that has their service (K3), so the new parts begin without channels to each other. Part 0 keeps the channels to other nodes. If these
 * go on, it also relays each open call between another node and a key that leaves part 0. Runs no code of the program.
 * dividing-entries.ts applies the same rules to sleeping keys.
 *
 * A *part* is a shard of a node, and the *heirs* of an old part are the new parts into which it is split. An *origin*
 * says where the answer to a request goes, and the *server* of a call is the part that will answer it.
 */
import { type Address, nodeOfAddress } from "../../base/address.ts";
import { MaceKenError } from "../../base/error.ts";
import { indexOfPart, nameOfPart } from "../../base/part.ts";
import { nameOfKey, upkeepService } from "../../base/service-key.ts";
import { touch } from "../../heap/changes/barrier.ts";
import type { ActiveTurn } from "../../turn/running/active-turn.ts";
import { removeLetter } from "../../turn/state/dead-letters.ts";
import { isFinalCall, withFinalMark } from "../../turn/state/final-calls.ts";
import { forgetKey } from "../../turn/state/kept-answers.ts";
import {
  type Arrival,
  claim,
  type NodeState,
  type Origin,
  ReplyState,
  type RestoredWith,
} from "../../turn/state/node-state.ts";
import { readPayload } from "../../turn/state/payload.ts";
import { type CallRoutes, EntryDivider, type NewFiles, type OldEntries, type OpenCall } from "./dividing-entries.ts";
import type { Heap } from "../../heap/heap.ts";
import { type DivisionPlan, heirOf, type Server, type WorkOwners } from "./work-owners.ts";
import type { StoredList } from "../../turn/state/key-tables.ts";
import { forgetOpenCalls, getOrCreateHistory } from "../../turn/state/peer-tables.ts";
import { noteRestore } from "../../turn/work/kept-calls.ts";
import { isLeaving } from "../../turn/current/routes.ts";

/** The calls that an old part has made, by their numbers. */
interface Calls {
  /** Which new part waits for each. The calls of sleeping keys are not in these tables, because they may not fit into memory. */
  readonly callers: Map<number, number>;
  /** Which new part will answer each. */
  readonly servers: Map<number, number>;
  /** The calls whose answer is on its way. */
  readonly answered: Set<number>;
}

/** A map that may be on disk. */
export interface LargeMap {
  set(key: string, value: Uint8Array): void;
  get(key: string): Uint8Array | undefined;
}

/** An old part that is loaded. */
export interface OldPart {
  readonly heap: Heap;
  readonly owners: WorkOwners;
  /** The nodes with which it has channels. */
  readonly peers: readonly string[];
}

type NodeOrigin = Extract<Origin, { kind: "node" }>;

/**
 * Call `learn` for each old part in order, then `deliver` or `lose` for each message between them, then `learnSleepingServers`, and
 * then `divide` for each old part.
 */
export class Division {
  readonly #plan: DivisionPlan;
  readonly #id: string;
  readonly #calls: readonly Calls[];
  readonly #entries: OldEntries[] = [];
  /** Which new part will answer each call for which a sleeping key owes the answer. */
  #sleepingServers: LargeMap | undefined;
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

  learn(state: NodeState, owners: WorkOwners, entries: OldEntries): void {
    const index = state.part?.index ?? 0;
    this.#entries[index] = entries;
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

  /** Fills `servers`, which `divide` reads. `load` returns the heap of an old part; it is called only for those that need it. */
  learnSleepingServers(servers: LargeMap, load: (index: number) => Heap): void {
    this.#sleepingServers = servers;
    for (const [index, entries] of this.#entries.entries()) {
      if (!entries.owesAnswers) continue;
      const heap = load(index);
      for (const [origin, part] of entries.origins(heap)) {
        const from = this.#callerOf(origin, heap.root as NodeState);
        if (from === undefined || origin.call === 0) continue;
        servers.set(`${from} ${origin.call}`, Uint8Array.of(part));
      }
    }
  }

  /** The new part that waits for a call of the old part `from`. */
  #waiterOf(from: number, call: number): number | undefined {
    return call === 0 ? undefined : (this.#calls[from]!.callers.get(call) ?? this.#entries[from]!.waiterOf(call));
  }

  /** A message that the old part `from` has sent and `to` has not consumed. Its values stay bytes, because only the program can decode them all. */
  deliver(from: number | undefined, to: number, payload: Uint8Array): void {
    const message = readPayload(payload);
    if (message.kind === "outcome") {
      const caller = this.#waiterOf(to, message.call);
      this.#calls[to]!.answered.add(message.call);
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
    const caller = from === undefined ? undefined : this.#waiterOf(from, call);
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
   * replaces the tables, and leaves the program's objects as they are. The first call also fills the `files` of all heirs.
   */
  divide({ heap, owners, peers }: OldPart, files: NewFiles): (turn: ActiveTurn, part: number) => void {
    const state = heap.root as NodeState;
    const whole = { ...state } as NodeState;
    const index = whole.part?.index ?? 0;
    const entries = new EntryDivider(this.#entries[index]!, whole, heap, files);
    const unanswered: [call: OpenCall, part: number][] = [];
    const otherNodes = peers.filter((peer) => this.#isPeer(peer));
    return (turn, part) => {
      const { keepsPeers } = this.#plan;
      // The restore replaces the incarnation before the first start, which then no longer knows the one that has made the calls.
      if (part === 0 && !keepsPeers) for (const peer of otherNodes) noteRestore(state, peer, turn.lastId);
      keepOwn(turn, whole, owners, part);
      if (!keepsPeers) loseLeaving(turn);
      else if (part === 0) this.#relayCalls(turn, whole, owners);
      if (part === index) entries.run(this.#routesOfSleepers(turn, whole, unanswered));
      entries.list(turn, part);
      const written = touch(state);
      written.part = { index: part, count: this.#plan.count };
      delete written.towardsParts;
      delete written.sentBeforeRestore;
      written.restoredWith = this.#restoredWith(turn, whole, part);
      for (const [origin, server] of owners.origins) if (server.part === part) this.#redirect(origin, part, whole);
      for (const reply of owners.replies.values())
        if (owners.of(reply) === part) this.#expect(turn, reply, part, index);
      for (const [call, waiter] of unanswered) if (waiter === part) endCall(turn, call);
      for (const { node, payload } of this.#lost[part]!)
        turn.addLetter({ kind: "undelivered", node, payload }, "MK_PEER_LOST", 0);
      // Without relays, the keys that leave part 0 cannot answer their peers.
      if (!keepsPeers && this.#plan.count > this.#plan.before) forgetOpenCalls(state);
      if (part === 0) written.histories = pick(whole.histories, (_, peer) => this.#oldPart(peer) === undefined);
      else {
        // Only part 0 talks with other nodes, so this part must never answer one directly.
        delete written.histories;
        delete written.peerCalls;
        for (const peer of otherNodes)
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

  /** `turn` is that of the old part's first heir, which is part 0 if there is anything to relay. `unanswered` gets the calls to end. */
  #routesOfSleepers(turn: ActiveTurn, whole: NodeState, unanswered: [OpenCall, number][]): CallRoutes {
    const index = whole.part?.index ?? 0;
    const relays = this.#plan.keepsPeers && index === 0;
    return {
      nextHop: (call, part) => this.#nextHop(call, part, index),
      expect: (call, part) => {
        if (relays) this.#relayToPeer(turn, call, part);
        if (this.#isUnanswered(call, part, index)) unanswered.push([call, part]);
      },
      redirect: (origin, server) => {
        if (relays) this.#relayFromPeer(turn, origin, server, whole);
        return this.#redirect(origin, server.part, whole);
      },
    };
  }

  /** In part 0: stores what it would have stored if it had forwarded each open call between a peer and another part (routes.ts). */
  #relayCalls(turn: ActiveTurn, whole: NodeState, owners: WorkOwners): void {
    for (const reply of owners.replies.values()) this.#relayToPeer(turn, reply, owners.of(reply));
    for (const [origin, server] of owners.origins) this.#relayFromPeer(turn, origin, server, whole);
  }

  #relayToPeer(turn: ActiveTurn, { call, node, what }: OpenCall, caller: number): void {
    if (caller === 0 || !this.#isPeer(node) || this.#calls[0]!.answered.has(call)) return;
    // The peer answers with the number that the call has had from the beginning.
    relay(turn, new ReplyState(call, node, what), { kind: "node", node: nameOfPart(this.#plan.node, caller), call });
  }

  #relayFromPeer(turn: ActiveTurn, origin: Origin, { part, what }: Server, whole: NodeState): void {
    if (part === 0 || origin.kind !== "node" || !this.#isPeer(origin.node)) return;
    const mayBeKept = whole.peerCalls?.get(origin.node)?.channels.has(origin.begun ?? 0) === true;
    if (origin.call === 0 || !(mayBeKept || isCurrent(origin, whole))) return;
    const { node: own } = this.#plan;
    const id = turn.nextId();
    const call = isFinalCall(origin) ? withFinalMark(id) : id;
    this.#relayed.set(origin, call);
    const address = what.includes("/") ? what : `${own}/${what}`;
    relay(turn, new ReplyState(call, nameOfPart(own, part), address), { ...origin });
  }

  /** Changes the origin in place, because a call and its deferred reply must keep the same origin. Returns whether it has changed. */
  #redirect(origin: Origin, part: number, whole: NodeState): boolean {
    if (origin.kind === "external") return false;
    const isOfPeer = origin.kind === "node" && this.#isPeer(origin.node);
    if (isOfPeer && (part === 0 || !this.#plan.keepsPeers)) return false;
    const now: Origin = isOfPeer
      ? { kind: "node", node: nameOfPart(this.#plan.node, 0), call: this.#relayed.get(origin) ?? 0 }
      : this.#originIn(part, this.#callerOf(origin, whole), origin.call);
    if (origin.kind === "local" && now.kind === "local" && origin.call === now.call) return false;
    const written = touch(origin) as { node?: string; begun?: number };
    delete written.node;
    delete written.begun;
    Object.assign(written, now);
    return true;
  }

  /** Notes from where the answer will come, or ends the call if none will. `from`: the old part that has made the call. */
  #expect(turn: ActiveTurn, reply: ReplyState, part: number, from: number): void {
    if (this.#isUnanswered(reply, part, from)) endCall(turn, reply);
    const node = this.#nextHop(reply, part, from);
    if (node !== reply.node) Object.assign(touch(reply), { node });
  }

  /** The node from which the new part `part` will get the answer; empty for that part itself. */
  #nextHop(call: OpenCall, part: number, from: number): string {
    if (part === 0 && this.#isPeer(call.node)) return call.node;
    const server = this.#serverOf(call, from);
    return server === undefined || server === part ? "" : nameOfPart(this.#plan.node, server);
  }

  #isUnanswered(call: OpenCall, part: number, from: number): boolean {
    // After a restore, the first turn of part 0 ends its calls to other nodes.
    if (call.node === "" || (part === 0 && this.#isPeer(call.node))) return false;
    return this.#serverOf(call, from) === undefined && !this.#calls[from]!.answered.has(call.call);
  }

  #serverOf({ call, node }: OpenCall, from: number): number | undefined {
    if (this.#plan.keepsPeers && this.#isPeer(node)) return 0;
    return this.#calls[from]!.servers.get(call) ?? this.#sleepingServers!.get(`${from} ${call}`)?.[0];
  }
}

function endCall(turn: ActiveTurn, { call, what }: OpenCall): void {
  const message = `this node was restored from a backup before it got an answer to ${what}`;
  turn.addLocal({ call, outcome: { ok: false, error: new MaceKenError("MK_PEER_LOST", message) } });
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

/** The rows of the part's own keys. Part 0 asks the other parts for theirs when it starts (lists/rows/global-rows.ts). */
function listsOf(lists: ReadonlyMap<string, StoredList>, isOwn: (name: string) => boolean): Map<string, StoredList> {
  const own = new Map<string, StoredList>();
  for (const [id, { copies: _, partsToAsk: __, movedOwners: allMoved, ...list }] of lists) {
    const rows = pick(list.rows, (_rows, name) => isOwn(name));
    const movedOwners = pick(allMoved, (_generation, owner) => isOwn(nameOfKey(owner)!));
    own.set(id, { ...list, rows, ...(movedOwners.size > 0 && { movedOwners }) });
  }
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
  return new Map(table?.entries().filter(([key, value]) => isWanted(value, key)));
}

function copyOfCounts<K, V extends object>(counts: ReadonlyMap<K, V>): Map<K, V> {
  return new Map(Array.from(counts, ([key, count]) => [key, { ...count }]));
}
