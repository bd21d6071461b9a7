/** Short programs that once broke a guarantee, by the behaviour that they now show. */
import type { Message, Method, Program, Script, Step } from "./program.ts";

const plain: Program = {
  seed: 1,
  parts: 1,
  sleep: "never",
  holds: false,
  nightMs: 15_000,
  limits: {},
  born: [],
  history: [],
};
const item = "orgs/a/items/1";

/** A text is an operation without options. */
const script = (steps: readonly (Step | Step["op"])[]): Script =>
  steps.map((step) => (typeof step === "string" ? { op: step } : step));
const message = (to: string, via: Method, ...steps: (Step | Step["op"])[]): Message => ({
  to,
  via,
  body: script(steps),
});
const request = (...parts: Parameters<typeof message>) =>
  ({ op: "request", client: "key", ...message(...parts) }) as const;

export const found: Readonly<Record<string, Program>> = {
  "a retried letter does not start a cancelled periodic timer again": {
    ...plain,
    history: [request(item, "plain", { op: "every", body: script(["throw"]) }), { op: "night" }],
  },
  "a key that ends while it waits for its own answer tells its callers": {
    ...plain,
    history: [
      request("orgs/a", "waiting", { op: "call", ...message("orgs/a", "plain", "end", "returnEvent") }),
      request("orgs/b", "plain", { op: "defer", ...message("orgs/b", "plain", "end", "deferLater") }),
      request(item, "waiting", { op: "try", body: script([{ op: "awaitSend", body: script(["end", "event"]) }]) }),
    ],
  },
  "nothing is left of a key that has ended and returned an event": {
    ...plain,
    history: [request(item, "waiting", { op: "sleep", ms: 5_000 }), request(item, "plain", "end", "returnEvent")],
  },
  "a request runs although its key wakes with an open idempotency key that fills their memory": {
    ...plain,
    sleep: "idle",
    limits: { keyMemoryBytes: 2_000 },
    history: [
      request("orgs/a", "waiting", { op: "sleep", ms: 5_000 }),
      request("orgs/a", "guarded"),
      { ...request("orgs/b", "waiting"), client: "session" },
      request(item, "waiting", "event"),
      request(item, "waiting"),
    ],
  },
  "a held request that its client repeats for days runs once": {
    ...plain,
    holds: true,
    nightMs: 13 * 3_600_000,
    history: [request("orgs/a", "plain", "bug"), { op: "night" }, { op: "night" }, { op: "night" }],
  },
  "a sleeping key whose row is too large for a new list can still be used": {
    ...plain,
    sleep: "idle",
    history: [request(item, "plain", "bulk"), { op: "wait", ms: 2_000 }, { op: "upgrade", isClean: true }],
  },
  "the rows of a global list arrive behind the messages that wait for them": {
    ...plain,
    parts: 2,
    limits: { inboxMemoryBytes: 300 },
    history: [
      request(item, "plain", { op: "onUpgrade", body: script([{ op: "flood", ...message("hub", "plain", "read") }]) }),
      { op: "upgrade", isClean: true },
    ],
  },
  "a small owner is served while the shortage outlasts a backlog that has moved to disk": {
    ...plain,
    sleep: "idle",
    limits: { backlogBytes: 8_000 },
    history: [{ op: "backlog", of: "timers", isShort: true }],
  },
  "a heavy owner's answered request that its client repeats for days runs once": {
    ...plain,
    nightMs: 13 * 3_600_000,
    limits: { pinnedBytes: 8_000 },
    history: [
      { op: "pauseEffects" },
      { op: "backlog", of: "timers", isShort: true },
      request("loose", "plain", "effect", "effect", "effect", "effect"),
    ],
  },
  "nothing is left of the failed effect of a sleeper that is erased": {
    ...plain,
    sleep: "idle",
    history: [
      request("orgs/a", "plain"),
      { op: "outage" },
      request(item, "waiting", "awaitEffect"),
      request("orgs/a", "plain", "erase"),
    ],
  },
  "an ended key stops waiting for an event of its own that it has asked for through a relay": {
    ...plain,
    history: [
      request("orgs/a", "waiting", {
        op: "call",
        ...message("orgs/a", "plain", "end", "returnEvent"),
        relay: "orgs/a",
      }),
    ],
  },
  "nothing is left of an erased sleeper's failed effect when the other effects have woken": {
    seed: 601905,
    parts: 1,
    sleep: "idle",
    holds: false,
    nightMs: 46800000,
    limits: {},
    born: [],
    history: [
      {
        op: "request",
        client: "http",
        to: "orgs/a/items/2",
        via: "plain",
        body: [
          { op: "onRestart", body: [{ op: "keep", to: "orgs/b/items/1", via: "plain", body: [] }] },
          {
            op: "when",
            to: "orgs/b/items/1",
            via: "waiting",
            body: [
              {
                op: "onRestart",
                body: [{ op: "effect" }, { op: "tell", to: "orgs/b", via: "alone", body: [{ op: "awaitEffect" }] }],
              },
            ],
          },
        ],
        gap: 2,
      },
      {
        op: "request",
        client: "session",
        to: "orgs/b",
        via: "plain",
        body: [{ op: "flood", to: "orgs/a/items/2", via: "plain", body: [{ op: "read" }] }],
        gap: 2,
      },
      { op: "shortage" },
      { op: "request", client: "http", to: "orgs/a", via: "waiting", body: [{ op: "effect" }] },
      { op: "request", client: "http", to: "orgs/b", via: "waiting", body: [{ op: "erase" }] },
      { op: "outage" },
    ],
    effects: { throttles: "effect" },
  },
  "a sleeper that refuses a direct call and is then read keeps one copy of its rows": {
    ...plain,
    sleep: "idle",
    history: [
      request("orgs/b", "waiting", { op: "direct", callee: "/tasks/1", body: [] }),
      request("orgs/b", "plain", { op: "tryDirect", callee: "/tasks/1", body: script(["refuse"]) }, "join"),
      { op: "upgrade", isClean: false },
    ],
  },
  "a key that ends in a visit leaves nothing in the cache": {
    ...plain,
    sleep: "idle",
    history: [
      request("orgs/a", "waiting", { op: "direct", callee: "/tasks/1", body: [] }),
      { op: "night" },
      request("orgs/a/tasks/1", "plain"),
      { op: "night" },
      request("orgs/a", "waiting", { op: "tryDirect", callee: "/tasks/1", body: script(["end"]) }),
    ],
  },
  "a node starts although its hooks send more than the outbox admits": {
    ...plain,
    parts: 2,
    limits: { outboxQuotaBytes: 9_000 },
    history: [
      request(item, "plain", {
        op: "onUpgrade",
        body: [
          { op: "flood", ...message("hub", "waiting", "read") },
          { op: "flood", ...message("hub", "plain", "read") },
        ],
      }),
      { op: "upgrade", isClean: true },
    ],
  },
  "a key that its work has kept awake leaves no name with the sweeper": {
    ...plain,
    seed: 1_100_949,
    sleep: "idle",
    history: [
      { ...request("orgs/a/items/2", "waiting", { op: "all", ...message("orgs/a", "alone") }), client: "once" },
      { ...request("orgs/a/tasks/1", "waiting", "awaitEffect", "erase"), client: "http" },
    ],
  },
  "a lane that a shortage of memory holds back does not keep the node busy": {
    ...plain,
    seed: 1_201_212,
    sleep: "often",
    limits: { backlogBytes: 500 },
    history: [
      { ...request("orgs/b", "waiting", { op: "awaitSend", body: script(["erase"]) }), client: "session" },
      { ...request("orgs/a", "plain", { op: "when", ...message("orgs/b", "plain", "erase") }), client: "http" },
      {
        ...request("orgs/a", "alone", "awaitEffect", { op: "race", ...message("orgs/a", "waiting", "awaitEffect") }),
        client: "once",
      },
      { op: "pause", mayFinish: true },
    ],
    effects: { rate: { count: 2, per: 300 } },
  },
  "a held request that an operator has retried does not outlive the erasure of its key": {
    ...plain,
    seed: 1_201_406,
    sleep: "idle",
    holds: true,
    history: [
      request("orgs/b", "plain", { op: "tryDirect", callee: "/items/2", body: [] }),
      request("orgs/b", "plain", { op: "spawn", body: [{ op: "direct", callee: "/items/2", body: [] }] }),
      { op: "retryLetters" },
      { ...request("orgs/b", "alone", "erase"), client: "once" },
      { op: "upgrade", isClean: false },
      { ...request("orgs/b", "plain", "erase"), client: "session" },
    ],
  },
  "a function that has exceeded its time limit may fail at the end of a turn": {
    ...plain,
    history: [
      request(item, "waiting", {
        op: "within",
        ms: 0,
        body: script([{ op: "tryCall", ...message("orgs/a/items/2", "guarded") }, "unstorable"]),
      }),
    ],
  },
  "the tombstone of a forwarded request does not expire before its answer": {
    ...plain,
    nightMs: 46_800_000,
    history: [
      { ...request("hub", "guarded"), client: "session", relay: "loose" },
      request("hub", "plain", { op: "keep", ...message("loose", "waiting", "erase") }),
      { op: "night" },
      { op: "night" },
      { op: "upgrade", isClean: true },
    ],
  },
  "a new key is erased with the owner whose `restarted()` its join has run": {
    ...plain,
    seed: 2103793,
    sleep: "idle",
    history: [
      request("orgs/a", "plain", "effect", { op: "onRestart", body: script(["erase"]) }),
      { ...request("orgs/a", "guarded"), client: "key" },
      { ...request("orgs/a/items/2", "alone", "join"), client: "session" },
    ],
  },
  "a call runs although its acknowledgement has overtaken it in the round robin": {
    ...plain,
    seed: 3,
    history: [
      { op: "giveUp", calls: ["orgs/a", "orgs/a", "orgs/b"].map((to) => ({ ...message(to, "plain"), parts: [0] })) },
    ],
  },
  "a call runs although its acknowledgement has overtaken it between parts": {
    ...plain,
    parts: 2,
    history: [
      {
        op: "giveUp",
        calls: [1, 0, 1, 0].map((part) => ({ ...message("orgs/a", "plain"), parts: [part] })),
        repeatMs: 5,
      },
    ],
  },
  "deferred messages that wait for a list stay in order": {
    ...plain,
    seed: 2203614,
    parts: 2,
    history: [
      { ...request("orgs/a", "waiting", { op: "flood", ...message("hub", "guarded", "read") }), client: "once" },
      { ...request("hub", "plain", { op: "onUpgrade", body: script(["release"]) }), client: "http" },
      { op: "upgrade", isClean: false },
    ],
  },
  "a dropped message does not run when its held caller is retried": {
    ...plain,
    holds: true,
    history: [
      request("orgs/a", "waiting", { op: "call", ...message("orgs/b", "plain", "bug") }),
      { op: "wait", ms: 2_000 },
      { op: "dropLetters" },
      { op: "wait", ms: 2_000 },
      { op: "repair" },
    ],
  },
  "a history has the turns in which the call of an ended key reaches its successor, or tries to make one": {
    ...plain,
    recordsKeys: true,
    history: [
      request(item, "plain"),
      request(
        "orgs/a",
        "waiting",
        "end",
        { op: "sleep", ms: 0 },
        { op: "direct", callee: "/items/1", body: [{ op: "tryDirect", callee: "", body: script(["refuse"]) }] },
        { op: "call", ...message("orgs/a", "plain") },
        { op: "direct", callee: "/items/1", body: [{ op: "direct", callee: "", body: [] }] },
      ),
    ],
  },
};
