/**
 * Judges a run of a generated program by its ledger and the numbered guarantees of docs/guarantees.md. It imports nothing of MaceKen, and
 * does not know the program: which keys exist, and what their lists hold, follows from the committed entries.
 */
import type { Entry, FinalState, GivenUpCall, Ledger } from "./ledger.ts";
import { burstLength, maxLockMs, periodMsOf, type Program, streamLength } from "./program.ts";

export interface Violation {
  /** The same for all violations of one kind. A number in front is that of the guarantee. */
  readonly rule: string;
  readonly detail: string;
}

type Settings = Omit<Program, "born" | "history">;

/** A service, from its first committed entry. */
interface Life {
  readonly key: string;
  readonly born: Entry;
  count: number;
  text: string;
  label: string;
  /** Its row may be too large, and then it is left out of a list. */
  hadBulk: boolean;
  /** The entry with which it ended or was erased. */
  gone?: Entry;
  erased?: Entry;
}

/** What the lists show of a service while a turn runs. */
type Shown = Pick<Life, "key" | "text" | "hadBulk" | "gone" | "erased">;

/** These errors come from the end of the caller's own turn, so they say nothing about the call that it has awaited. */
const ownErrors = new Set(["MK_LIST_FAILED", "MK_VALUE_NOT_PERSISTENT"]);

/** A heavy tenant begins about twenty inputs a second, and a few more before it counts as heavy. */
const maxAddedEffects = 50;

const isAtOrBelow = (key: string, root: string) => key === root || key.startsWith(`${root}/`);
const ownerOf = (key: string) => key.split("/").slice(0, 2).join("/");
const isTask = (key: string) => key.includes("/tasks/");
/** An answer is the ID of the step that gave it, which lies in the script of the message. */
const isAnswerTo = (value: unknown, id: string) =>
  typeof value === "string" && `${value.split(" ")[0]}.`.startsWith(`${id}.`);

function groupBy<K>(entries: readonly Entry[], keyOf: (entry: Entry) => K): Map<K, Entry[]> {
  const groups = new Map<K, Entry[]>();
  for (const entry of entries) {
    const group = groups.get(keyOf(entry));
    if (group === undefined) groups.set(keyOf(entry), [entry]);
    else group.push(entry);
  }
  return groups;
}

export function judge(ledger: Ledger, settings: Settings, final: FinalState): Violation[] {
  return new Judge(ledger, settings).violations(final);
}

class Judge {
  readonly #ledger: Ledger;
  readonly #settings: Settings;
  readonly #committed: readonly Entry[];
  readonly #byStep: ReadonlyMap<string, Entry[]>;
  readonly #byAttempt: ReadonlyMap<number, Entry[]>;
  readonly #lives = new Map<number, Life>();
  readonly #found: Violation[] = [];

  constructor(ledger: Ledger, settings: Settings) {
    this.#ledger = ledger;
    this.#settings = settings;
    this.#committed = ledger.entries.filter(({ commits }) => commits > 0);
    this.#byStep = groupBy(ledger.entries, ({ what, id }) => `${what} ${id}`);
    this.#byAttempt = groupBy(ledger.entries, ({ attempt }) => attempt);
  }

  violations(final: FinalState): Violation[] {
    this.#checkTurns();
    this.#followKeys();
    this.#checkDirectCalls();
    this.#checkWholeTurns();
    this.#checkErased();
    this.#checkMessages();
    this.#checkOrder();
    this.#checkOrderOfOwners();
    this.#checkOrderOfTimers();
    this.#checkBacklogs();
    this.#checkOutcomes();
    this.#checkCalls();
    this.#checkTimers();
    this.#checkFirstTicks();
    this.#checkEffects();
    this.#checkEffectLimits();
    this.#checkRequests();
    this.#checkGivenUp();
    this.#checkFinal(final);
    return this.#found;
  }

  #expect(holds: boolean, rule: string, about: Entry | string): void {
    if (holds) return;
    const detail = typeof about === "string" ? about : `entry ${about.at}: ${about.key} ${about.what} ${about.id}`;
    this.#found.push({ rule, detail });
  }

  #all(...whats: string[]): Entry[] {
    return this.#committed.filter(({ what }) => whats.includes(what));
  }

  #tries(what: string, id: string): readonly Entry[] {
    return this.#byStep.get(`${what} ${id}`) ?? [];
  }

  #commit(what: string, id: string): Entry | undefined {
    return this.#tries(what, id).find(({ commits }) => commits > 0);
  }

  /** Whether the turn of the entry has one of these entries. */
  #turnHas({ attempt }: Entry, ...whats: string[]): boolean {
    return this.#byAttempt.get(attempt)!.some(({ what }) => whats.includes(what));
  }

  /** Whether the key was erased in the turn of the entry, or later. */
  #isErasedSince(key: string, { attempt }: Entry): boolean {
    return this.#all("erase").some((erase) => erase.attempt >= attempt && isAtOrBelow(key, erase.key));
  }

  /** Whether the key is a task that could refuse a message at some time since the entry, because it did not exist. */
  #isAbsentSince(key: string, { attempt }: Entry): boolean {
    const lasts = (life: Life) => life.key === key && life.born.attempt <= attempt && life.gone === undefined;
    return isTask(key) && ![...this.#lives.values()].some(lasts);
  }

  #checkTurns(): void {
    for (const entries of this.#byAttempt.values()) {
      const sent = entries.filter(({ count }) => count !== undefined);
      const lost = sent.find(({ commits, inFailedCall }) => commits === 0 && inFailedCall === undefined);
      if (sent.some(({ commits }) => commits > 0))
        this.#expect(lost === undefined, "1: only some messages of a turn have arrived", lost ?? "");
    }
    for (const entry of this.#committed) {
      const { what, id, commits } = entry;
      this.#expect(commits === 1, "3: a message was handled twice", entry);
      this.#expect(entry.inFailedCall !== "handler", "15: a failed direct call has left a trace", entry);
      this.#expect(what !== "doomed", "1: a turn that threw was committed", entry);
      if (what !== "tick" && what !== "cancelTimer")
        this.#expect(this.#commit(what, id) === entry, "3, 4, 5, 6: a step was committed twice", entry);
    }
  }

  /** Replays the committed turns on a model of the keys. */
  #followKeys(): void {
    for (const entries of groupBy(this.#committed, ({ attempt }) => attempt).values()) {
      const shown = new Map<number, Shown>(Array.from(this.#lives, ([number, life]) => [number, { ...life }]));
      const stored = [...shown.values()];
      for (const [index, entry] of entries.entries()) {
        this.#follow(entry);
        const before = entries.slice(0, index);
        if (["returned", "peeked", "failed", "called"].includes(entry.what)) this.#showCallee(entry, before, shown);
        if (entry.what === "peeked") this.#checkPeek(entry, before);
        if (entry.what !== "read" || this.#hasRightRows(entry, shown.values())) continue;
        // For `upgraded()`, the node computes an unfinished list from the keys as they are at that moment, or reads the stored rows.
        const isComputed =
          this.#turnHas(entry, "upgraded") &&
          [stored, this.#lives.values()].some((lives) => this.#hasRightRows(entry, lives));
        this.#expect(isComputed, "12: a handler has read rows that differ from the keys", entry);
      }
      for (const entry of entries) if (entry.what === "end" || entry.what === "erase") this.#remove(entry);
      const labelled = this.#living().filter(({ key, label }) => label !== "" && key.includes("/items/"));
      const groups = new Set(labelled.map(({ key, label }) => `${ownerOf(key)} ${label}`));
      this.#expect(groups.size === labelled.length, "15: two keys are in one group of a unique list", entries[0]!);
    }
  }

  /** The entry with which the turn has ended or erased the service so far. */
  #removalOf({ key, born }: Life, before: readonly Entry[]): Entry | undefined {
    return before.find((entry) =>
      entry.what === "end" ? entry.life === born.life : entry.what === "erase" && isAtOrBelow(key, entry.key),
    );
  }

  /** Lists show a callee when a writing call of it has returned, and when a call has run its hooks. A key that is running has no hooks left. */
  #showCallee(entry: Entry, before: readonly Entry[], shown: Map<number, Shown>): void {
    const { what, id } = entry;
    const life = this.#living().find(({ key }) => key === (what === "called" ? entry.key : entry.to));
    if (life === undefined) return;
    const isOpen = (call: Entry) =>
      call.what === "called" && !before.some((each) => each.what === "returned" && each.id === call.id);
    const open = before.filter(isOpen);
    const own = this.#commit("returned", open[0]?.id ?? id) ?? entry;
    const isRunning = [own, ...open].some((each) => each.life === life.born.life);
    if (what !== "returned" && (isRunning || !shown.has(life.born.life))) return;
    const gone = this.#removalOf(life, before);
    // A call below an owner that is erasing itself is refused, and so changes no list.
    if (what !== "returned" && gone !== undefined && gone.key !== life.key) return;
    shown.set(life.born.life, gone === undefined ? { ...life } : { ...life, gone });
    if (what !== "returned" || gone?.what !== "erase" || gone.key !== life.key) return;
    for (const [number, each] of shown) if (isAtOrBelow(each.key, life.key)) shown.set(number, { ...each, gone });
  }

  /** A join sees each key as all committed turns, and this one so far, have left it. */
  #checkPeek(entry: Entry, before: readonly Entry[]): void {
    const life = this.#living().find((each) => each.key === entry.to && this.#removalOf(each, before) === undefined);
    // The caller has counted this entry after it has read itself.
    const count = life && life.count - Number(life.born.life === entry.life);
    const expected = life && { life: life.born.life, count, text: life.text };
    const isRight = JSON.stringify(entry.value) === JSON.stringify(expected);
    // The `restarted()` of a callee may remove it while it is being read.
    const isRemovedMeanwhile = life === undefined && this.#turnHas(entry, "restarted");
    this.#expect(isRight || isRemovedMeanwhile, "15: a join has seen another state than the turns have left", entry);
  }

  #checkDirectCalls(): void {
    for (const entry of this.#all("returned")) {
      const isRight = this.#commit("called", entry.id)?.attempt === entry.attempt && entry.value === entry.id;
      this.#expect(isRight, "15: a direct call has returned without running in that turn", entry);
    }
    for (const entry of this.#all("called"))
      this.#expect(
        this.#commit("returned", entry.id) !== undefined,
        "15: a failed direct call has left a trace",
        entry,
      );
  }

  /** A global list may be late in parts, but it shows all keys of a turn with direct calls or none. */
  #checkWholeTurns(): void {
    const writes = this.#all("write");
    for (const read of this.#all("read").filter(({ key }) => key === "hub")) {
      const seen = writes.filter(({ key, value }) => (read.value as string[]).includes(`${key} ${value}`));
      for (const newer of seen.filter((write) => this.#turnHas(write, "returned"))) {
        const isInTurn = ({ life }: Entry) =>
          writes.some((each) => each.life === life && each.attempt === newer.attempt);
        const older = seen.find((write) => write.attempt < newer.attempt && isInTurn(write));
        this.#expect(older === undefined, "15: a read has seen half of a turn", read);
      }
    }
  }

  #living(): Life[] {
    return [...this.#lives.values()].filter(({ gone }) => gone === undefined);
  }

  #follow(entry: Entry): void {
    const { what, key, value } = entry;
    if (what === "born") {
      const exists = (path: string) => this.#living().some((life) => life.key === path);
      this.#expect(!exists(key), "1: a key was made again although it existed", entry);
      this.#expect(
        !isTask(key) || exists(ownerOf(key)),
        "13: a key has appeared below an owner that does not exist",
        entry,
      );
      this.#lives.set(entry.life, { key, born: entry, count: 0, text: "", label: "", hadBulk: false });
    }
    const life = this.#lives.get(entry.life);
    if (life === undefined) return this.#expect(false, "1: a service has run whose birth was undone", entry);
    this.#expect(
      entry.count === life.count + 1,
      "1, 2: a service's state disagrees with the messages that it has sent",
      entry,
    );
    life.count = entry.count!;
    if (what === "write") life.text = value as string;
    if (what === "label") life.label = value as string;
    if (what === "bulk") life.hadBulk = true;
  }

  #remove(entry: Entry): void {
    const caller = this.#lives.get(entry.life);
    if (entry.what === "end" && caller !== undefined) caller.gone ??= entry;
    if (entry.what === "end") return;
    for (const life of this.#lives.values()) {
      if (!isAtOrBelow(life.key, entry.key)) continue;
      life.gone ??= entry;
      life.erased ??= entry;
    }
  }

  #hasRightRows({ key, value }: Entry, services: Iterable<Shown>): boolean {
    if (key === "peer" || key === "loose" || (key === "hub" && this.#settings.parts > 1)) return true;
    const isListed = (life: Shown) =>
      key === "hub" ? life.key.startsWith("orgs/") : life.key.startsWith(`${ownerOf(key)}/`);
    const rowOf = (life: Shown) => `${life.key} ${life.text}`;
    const listed = [...services].filter(isListed);
    // A global list shows the keys of a large owner until their erasure has reached them.
    const lingers = (life: Shown) => key === "hub" && life.erased !== undefined && this.#all("crowd").length > 0;
    const possible = listed.filter((life) => life.gone === undefined || lingers(life)).map(rowOf);
    const certain = listed.filter((life) => life.gone === undefined && !life.hadBulk).map(rowOf);
    const rows = value as string[];
    const agrees = rows.every((row) => possible.includes(row)) && certain.every((row) => rows.includes(row));
    return agrees && new Set(rows).size === rows.length;
  }

  #checkErased(): void {
    for (const entry of this.#ledger.entries) {
      const erased = this.#lives.get(entry.life)?.erased;
      this.#expect(erased === undefined || entry.attempt <= erased.attempt, "13: code of an erased key has run", entry);
    }
  }

  #checkMessages(): void {
    const { limits } = this.#settings;
    const mayBeRefused = "maxDeferred" in limits || "maxSuspended" in limits || "maxMessageBytes" in limits;
    for (const send of this.#all("send")) {
      const { id, to, relay, isOneWay } = send;
      if (this.#tries("noRoom", id).some(({ attempt }) => attempt === send.attempt)) continue;
      const hasRun = this.#commit("begin", id) !== undefined;
      this.#expect(!hasRun || !this.#ledger.droppedMessages.has(id), "8: a dropped message has run", send);
      if (hasRun || this.#ledger.parked.has(id)) continue;
      const stops = relay === undefined ? [to!] : [relay, to!];
      if (stops.some((key) => this.#isErasedSince(key, send) || this.#isAbsentSince(key, send))) continue;
      const last = this.#tries("begin", id).at(-1);
      // A refusal is a decision of the program, and needs no dead letter.
      if (last !== undefined && this.#turnHas(last, "refusal", "mayFail")) continue;
      if (mayBeRefused && (!isOneWay || relay !== undefined || "maxDeadLetters" in limits)) continue;
      if (last === undefined) this.#expect(false, "3: a message was lost", send);
      else this.#expect(!isOneWay, "8: a message has failed unnoticed", send);
    }
    const requested = new Set(this.#ledger.requests.map(({ id }) => id));
    for (const begin of this.#ledger.entries.filter(({ what }) => what === "begin")) {
      const isSent = requested.has(begin.id) || this.#commit("send", begin.id) !== undefined;
      this.#expect(isSent || begin.commits === 0, "1, 2: a message of an undone turn was handled", begin);
    }
    for (const guard of this.#all("guard"))
      this.#expect(guard.value === true, "a message has passed a closed guard", guard);
  }

  #checkOrder(): void {
    const direct = this.#all("send").filter(({ relay }) => relay === undefined);
    // Only messages for the same method stay in order behind a guard or an exclusive call.
    const laneOf = ({ life, to, via }: Entry) => `${life} ${to} ${via === "guarded" || via === "alone" ? via : ""}`;
    for (const sends of groupBy(direct, laneOf).values()) {
      let last = -1;
      for (const send of sends) {
        const begin = this.#commit("begin", send.id);
        const isDeferrable = send.via === "guarded" || send.via === "alone";
        const hasFailed = this.#tries("begin", send.id).some((each) =>
          this.#turnHas(each, "fault", "badRow", "mayFail"),
        );
        if (begin === undefined || this.#ledger.parked.has(send.id) || (isDeferrable && hasFailed)) continue;
        this.#expect(begin.at > last, "3: a message has overtaken an earlier one", send);
        last = Math.max(last, begin.at);
      }
    }
  }

  /**
   * Whether an input of the service may have failed or had to wait before this entry, so that others could pass it. An outcome can fail
   * without an entry, and an input waits for a large erasure without one.
   */
  #mayHaveSteppedAside(key: string, before: Entry): boolean {
    return this.#ledger.entries.slice(0, before.at).some((entry) => {
      if (entry.what === "crowd") return ownerOf(entry.key) === ownerOf(key);
      if (entry.key !== key || entry.what === "restarted") return false;
      const isUndone = this.#byAttempt.get(entry.attempt)!.every(({ commits }) => commits === 0);
      return isUndone || (entry.what === "send" && entry.isOneWay !== true);
    });
  }

  get #hasOneQueue(): boolean {
    const { parts, limits } = this.#settings;
    return parts === 1 && !["maxDeferred", "maxSuspended", "maxDeadLetters"].some((name) => name in limits);
  }

  /** Within the shop, one owner's messages keep their order, and so do those to one service. */
  #checkOrderOfOwners(): void {
    if (!this.#hasOneQueue) return;
    const isLocal = ({ key, to, relay }: Entry) => key !== "peer" && to !== "peer" && relay === undefined;
    const sends = this.#all("send").filter((send) => isLocal(send) && this.#commit("begin", send.id) !== undefined);
    for (const [index, earlier] of sends.entries()) {
      if (earlier.via === "guarded" || earlier.via === "alone" || this.#ledger.parked.has(earlier.id)) continue;
      const begin = this.#commit("begin", earlier.id)!;
      const isBound = ({ key, to }: Entry) => to === earlier.to || ownerOf(key) === ownerOf(earlier.key);
      const passing = sends
        .slice(index + 1)
        .find((later) => isBound(later) && this.#commit("begin", later.id)!.at < begin.at);
      const isKept = passing === undefined || this.#mayHaveSteppedAside(earlier.to!, begin);
      this.#expect(isKept, "3: a message has overtaken one of its owner, or one to its service", passing ?? "");
    }
  }

  #checkOrderOfTimers(): void {
    if (!this.#hasOneQueue) return;
    const timers = this.#all("timer").filter(({ id }) => this.#commit("fire", id) !== undefined);
    for (const earlier of timers) {
      const fired = this.#commit("fire", earlier.id)!;
      const passing = timers.find(
        ({ id, key, dueAt }) =>
          dueAt! > earlier.dueAt! && ownerOf(key) === ownerOf(earlier.key) && this.#commit("fire", id)!.at < fired.at,
      );
      const isKept = passing === undefined || this.#mayHaveSteppedAside(earlier.key, fired);
      this.#expect(isKept, "5: a timer has fired before an earlier one of its owner", passing ?? "");
    }
  }

  #checkBacklogs(): void {
    const { limits, sleep } = this.#settings;
    const { backlogs, effectsDone, dropped } = this.#ledger;
    for (const { id, isAccepted, wasInterrupted, addedEffects, refusal, isServed, endedAt } of backlogs) {
      const charges = Array.from({ length: isAccepted ? burstLength : 0 }, (_, index) => `${id}.${index}`);
      const hasEnded = charges.every((charge) => effectsDone.has(charge) || dropped.has(charge));
      this.#expect(hasEnded, "14: accepted work has never ended", id);
      if (wasInterrupted || !("backlogBytes" in limits || "pinnedBytes" in limits)) continue;
      // The bytes are counted between steps, and one long step can begin the whole burst.
      const isOneStep = (limits["turnsPerStep"] ?? 1) >= burstLength;
      // The effects of a key that can sleep pin no memory.
      const pinsNothing = sleep !== "never";
      // While messages are most of the waiting work, none is held back, so the effects may grow as large as a crowd's messages.
      const mayMatchCrowd = this.#all("crowd").some(({ at }) => at < endedAt);
      const isBounded = addedEffects <= maxAddedEffects || isOneStep || pinsNothing || mayMatchCrowd;
      this.#expect(isBounded, "14: a heavy owner's waiting work has grown without bound", `${id}: ${addedEffects}`);
      if ("maxWaitingRequests" in limits) continue;
      this.#expect(refusal === undefined, "14: a small owner was refused because of a heavy one", `${id}: ${refusal}`);
      this.#expect(isServed, "14: a small owner has waited for a heavy one", id);
    }
  }

  #checkOutcomes(): void {
    for (const entry of this.#all("outcome", "caught")) {
      const { id, value, error } = entry;
      const hasRun = this.#commit("begin", id) !== undefined;
      if (error === undefined)
        this.#expect(hasRun && isAnswerTo(value, id), "3: a caller has got a wrong answer", entry);
      else if (error.didNotRun && !ownErrors.has(error.code))
        this.#expect(!hasRun, "a call has run although its error says that it certainly did not", entry);
    }
    for (const entry of this.#all("joined")) {
      const isRight = (entry.value as unknown[]).every((value) => isAnswerTo(value, entry.id));
      this.#expect(isRight, "3: a caller has got a wrong answer", entry);
    }
    for (const entry of this.#all("event"))
      this.#expect(entry.value === undefined || entry.value === entry.id, "4: an event has a wrong value", entry);
    for (const when of this.#all("when")) {
      const isExcused = this.#isErasedSince(when.key, when) || this.#ledger.parked.has(when.id);
      const last = this.#tries("outcome", when.id).at(-1);
      const isHandled = last !== undefined && (last.commits > 0 || this.#turnHas(last, "refusal"));
      this.#expect(isHandled || isExcused, "3: a caller has never got its outcome", when);
    }
  }

  #checkCalls(): void {
    for (const entered of this.#all("try")) {
      const life = this.#lives.get(entered.life);
      const isExcused = life?.gone !== undefined || this.#ledger.parkedCalls.has(entered.key);
      const hasLeft = this.#commit("left", entered.id) !== undefined;
      // A row that is too large fails the turn of the `catch` block too.
      this.#expect(
        hasLeft ||
          isExcused ||
          life?.hadBulk === true ||
          this.#tries("left", entered.id).some((left) => this.#turnHas(left, "noRoom")),
        "4, 8: a try block has ended without its end, its catch or a dead letter",
        entered,
      );
    }
    for (const cancel of this.#all("cancel")) {
      // A function that the call awaits may catch the cancellation, and then the call goes on.
      const isCatchInside = ({ call, error }: Entry) => error !== undefined && call?.startsWith(`${cancel.call}.`);
      const next = this.#committed.find(
        (entry) =>
          entry.at > cancel.at && entry.what !== "cancel" && (entry.call === cancel.call || isCatchInside(entry)),
      );
      this.#expect(next === undefined || next.error !== undefined, "a cancelled call has gone on", next ?? "");
    }
    for (const unlock of this.#all("unlock")) {
      const lock = this.#commit("lock", unlock.id)!;
      const other = this.#all("lock").find(({ life, at }) => life === unlock.life && at > lock.at && at < unlock.at);
      // At its time limit a call loses the lock, even if it catches the cancellation.
      this.#expect(
        other === undefined || other.now >= lock.now + maxLockMs,
        "two exclusive calls have overlapped",
        other ?? "",
      );
    }
  }

  #checkTimers(): void {
    for (const slept of this.#all("slept"))
      this.#expect(slept.now >= slept.dueAt!, "5: a timer has fired early", slept);
    for (const timer of this.#all("timer", "every")) {
      const tries = this.#tries(timer.what === "timer" ? "fire" : "tick", timer.id).filter(({ at }) => at > timer.at);
      const cancel = this.#commit("cancelTimer", timer.id);
      const gone = this.#lives.get(timer.life)?.gone;
      const isParked = this.#ledger.parked.has(timer.id);
      const retiredAt = this.#ledger.retired.get(timer.id);
      for (const fired of tries) {
        this.#expect(fired.now >= timer.dueAt!, "5: a timer has fired early", fired);
        const isStopped =
          fired.at >= (retiredAt ?? Infinity) ||
          [cancel, gone].some((stop) => stop !== undefined && stop.attempt < fired.attempt);
        this.#expect(!isStopped || isParked, "5: a timer has fired although it was cancelled or deleted", fired);
      }
      const last = tries.at(-1);
      const hasFired = last !== undefined && (last.commits > 0 || this.#turnHas(last, "refusal", "mayFail"));
      this.#expect(
        hasFired || isParked || (cancel ?? gone ?? retiredAt) !== undefined,
        "5: a timer has never fired",
        timer,
      );
    }
  }

  /** A periodic timer is first due after one period. A named one continues the timer that it replaces. */
  #checkFirstTicks(): void {
    const settings = this.#settings;
    for (const timer of this.#all("every")) {
      const earlier = timer.replaces === undefined ? undefined : this.#commit("every", timer.replaces)!;
      const startsFromNow = timer.dueAt === timer.now + periodMsOf(settings);
      const isRight =
        earlier === undefined
          ? startsFromNow
          : this.#continues(timer, earlier) || (startsFromNow && this.#mayBeStopped(earlier, timer));
      this.#expect(isRight, "5: a periodic timer is first due at the wrong time", timer);
    }
  }

  /** Whether the timer is due at the next time of the earlier one that has not fired. If that time has passed, it is due at once. */
  #continues({ dueAt, now, at }: Entry, earlier: Entry): boolean {
    const periodMs = periodMsOf(this.#settings);
    // An operator may retry a failed tick at any time.
    const ticks = this.#ledger.parked.has(earlier.id) ? [] : this.#tries("tick", earlier.id);
    const isDoubled = ticks.some((tick) => tick.commits > 0 && tick.at < at && tick.now >= dueAt!);
    const isOnTime = dueAt === now || (dueAt! - earlier.dueAt!) % periodMs === 0;
    return isOnTime && !isDoubled && dueAt! >= Math.max(now, earlier.dueAt!) && dueAt! <= now + periodMs;
  }

  /** Whether an operator, or the end of its key, may have stopped the timer before the entry. */
  #mayBeStopped({ id, life }: Entry, before: Entry): boolean {
    const gone = this.#lives.get(life)?.gone;
    return this.#ledger.retired.has(id) || (gone !== undefined && gone.at < before.at);
  }

  #checkEffectLimits(): void {
    const { rate, markStarts } = this.#settings.effects ?? {};
    const recent = new Map<string, number[]>();
    for (const { id, name, process, atMs, isPaused, isOfShop } of this.#ledger.effectStarts) {
      const hasOptions = isOfShop && name === "work";
      // A try whose mark waits for the disk is under way.
      this.#expect(!isPaused || (hasOptions && markStarts === true), "7: a paused effect has started", id);
      if (!hasOptions || rate === undefined) continue;
      const starts = [...(recent.get(process) ?? []).filter((at) => at > atMs - rate.per), atMs];
      recent.set(process, starts);
      this.#expect(starts.length <= rate.count / this.#settings.parts, "7: an effect has exceeded its rate", id);
    }
  }

  #checkEffects(): void {
    const { effectStarts, effectsDone, dropped } = this.#ledger;
    const keys = new Map<string, string>();
    const ids = new Map<string, string>();
    for (const { id, idempotencyKey, mayHaveRun } of effectStarts) {
      this.#expect(mayHaveRun || !keys.has(id), "7: an effect that has begun before is told that it has not", id);
      const asked = this.#commit("effect", id) ?? this.#commit("askEffect", id);
      this.#expect(asked !== undefined, "2: an effect of an undone turn has run", id);
      const isStable = (keys.get(id) ?? idempotencyKey) === idempotencyKey && (ids.get(idempotencyKey) ?? id) === id;
      this.#expect(isStable, "7: an effect has no idempotency key of its own", id);
      keys.set(id, idempotencyKey);
      ids.set(idempotencyKey, id);
    }
    for (const asked of this.#all("effect")) {
      // The effects that a key asks for in the turn of its erasure outlive that erasure, and all later ones.
      const isLast = this.#byAttempt
        .get(asked.attempt)!
        .some(({ what, key }) => what === "erase" && isAtOrBelow(asked.key, key));
      const mayBeCancelled = !isLast && this.#isErasedSince(asked.key, asked);
      this.#expect(
        effectsDone.has(asked.id) || mayBeCancelled || dropped.has(asked.id),
        "7: an effect has never run",
        asked,
      );
    }
    for (const done of this.#all("effectDone"))
      this.#expect(done.value === done.id && effectsDone.has(done.id), "7: an effect has a wrong result", done);
    for (const [id, values] of groupBy(this.#all("value"), (entry) => entry.id.split(" ")[0]!))
      this.#expect(
        values.every(({ value }, index) => value === index + 1),
        "7: yielded values have come out of order",
        id,
      );
    for (const end of this.#all("streamed"))
      this.#expect(
        this.#commit("value", `${end.id} ${streamLength}`) !== undefined,
        "7: a loop has missed yielded values",
        end,
      );
  }

  #checkRequests(): void {
    for (const { id, isRepeated, answers } of this.#ledger.requests) {
      const hasRun = this.#commit("begin", id) !== undefined;
      this.#expect(answers.length > 0 || !isRepeated, "6, 8: a request was never answered", id);
      const first = answers.findIndex(({ error }) => error === undefined);
      if (first >= 0) {
        const { value } = answers[first]!;
        this.#expect(hasRun && isAnswerTo(value, id), "6: a client has got a wrong answer", id);
        const later = answers.filter(({ askedAfter }) => askedAfter > first);
        const isSame = later.every((answer) => answer.value === value || answer.error?.code === "MK_ERASED");
        this.#expect(isSame, "6: a repeated request has got another answer", id);
      }
      const last = answers.at(-1);
      if (last?.error?.didNotRun === true && last.askedAfter === answers.length - 1)
        this.#expect(!hasRun, "a call has run although its error says that it certainly did not", id);
    }
  }

  /** The node may refuse such a call as it would any other, but not as one that was answered. */
  /** A call that was given up runs, unless a later call to its owner has had a turn first. Then it must not run. */
  #checkGivenUp(): void {
    const { givenUp } = this.#ledger;
    const hasRun = ({ id }: GivenUpCall): boolean => this.#commit("begin", id) !== undefined;
    const isRefused = ({ outcomes }: GivenUpCall): boolean =>
      outcomes.some((code) => code !== "ok" && code !== "MK_KEY_REUSED");
    for (const [at, call] of givenUp.entries()) {
      const later = givenUp.slice(at + 1).filter(({ owner }) => owner === call.owner);
      const hasEnded = [call, ...later].some((each) => hasRun(each) || isRefused(each));
      // A call that is deferred has had a turn too, and a crash may have lost its answer.
      const mayBePassed = later.some(({ isPlain, tries, outcomes }) => !isPlain && outcomes.length < tries);
      this.#expect(hasEnded || mayBePassed || call.wasInterrupted, "6: an accepted call has never run", call.id);
      const [firstTry] = call.isPlain ? this.#tries("begin", call.id) : [];
      const isLate = later.some(({ id }) => (this.#commit("begin", id)?.at ?? Infinity) < (firstTry?.at ?? 0));
      this.#expect(!isLate, "6: a call that was given up has run after a later one", call.id);
    }
  }

  #checkFinal({ services, rows, lostWrites }: FinalState): void {
    const living = this.#living();
    for (const [key, shown] of services) {
      const life = living.find((each) => each.key === key);
      // Reading a key that does not exist shows a service that is not kept.
      const isRight =
        life === undefined
          ? shown === undefined || !this.#lives.has(shown.life)
          : shown?.life === life.born.life && shown.count === life.count && shown.text === life.text;
      this.#expect(
        isRight,
        "1: a service's last state differs from its committed turns",
        `${key}: ${JSON.stringify(shown)}`,
      );
    }
    const expected = living.filter(({ key }) => key.startsWith("orgs/")).map(({ key, text }) => `${key} ${text}`);
    const [has, wants] = [rows.toSorted().join(), expected.sort().join()];
    this.#expect(has === wants, "12: a list differs from its keys", `[${has}] instead of [${wants}]`);
    for (const change of lostWrites) this.#expect(false, "1: a confirmed first write was lost", change);
  }
}
