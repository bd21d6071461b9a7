/** What the entries of a backlog wait for, in the words of `maceken backlog` and the dashboard. The names are those of the JSON. */
const waitReasons = {
  turn: "their turn",
  slot: "a slot or the rate of the effect",
  retry: "another try",
  resume: "`effects resume`",
  repair: "`dead retry`",
  start: "the node's start",
  backlog: "less waiting work of their owner",
  memory: "memory",
  room: "keys to fall asleep",
  read: "a read from disk",
  disk: "a disk that works",
  list: "the rebuild of a list",
  pause: "the next batch of a comparison",
  erasure: "an erasure",
  outbox: "room in an outbox",
  letters: "room for a dead letter",
  guard: "a guard",
} as const;

export type WaitReason = keyof typeof waitReasons;

/** A newer node may name reasons that this version does not know. */
export function formatWaitReasons(reasons: readonly WaitReason[]): string {
  return reasons.map((reason) => waitReasons[reason] ?? reason).join(", ");
}
