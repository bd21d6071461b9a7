/** What the entries of a backlog wait for, in the words of `maceken backlog` and the dashboard. The names are those of the JSON. */
const waitReasons = {
  turn: "their turn",
  slot: "a slot or the rate of the effect",
  retry: "another try",
  resume: "`effects resume`",
  repair: "`dead retry`",
  resend: "a callee that accepts their message",
  start: "the node's start",
  backlog: "less waiting work of their owner",
  memory: "memory",
  sweep: "keys to fall asleep",
  /** The released name of `sweep` in the fields `waitsFor`. */
  room: "keys to fall asleep",
  idempotency: "idempotency keys to move to disk",
  read: "a read from disk",
  disk: "a disk that works",
  list: "the rebuild of a list",
  index: "the index of a selection",
  pause: "the next batch of a comparison",
  erasure: "an erasure",
  outbox: "room in an outbox",
  letters: "room for a dead letter",
  guard: "a guard or an `exclusive` group",
  postponed: "earlier messages that are postponed",
  original: "an earlier request with the same idempotency key",
  answers: "large answers to leave",
  log: "the log, which is too far behind",
  sync: "a sync of the log",
  lease: "the lease on the log",
  part: "another part",
  round: "the end of the event loop's round",
  stop: "the end of a hand-over or a stop",
} as const;

export type WaitReason = keyof typeof waitReasons;

/** A newer node may name reasons that this version does not know. */
export function formatWaitReasons(reasons: readonly WaitReason[]): string {
  return reasons.map((reason) => waitReasons[reason] ?? reason).join(", ");
}
