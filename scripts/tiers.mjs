// The tiers of tests. `npm test` runs the tier quick, which is a list of files. The other tiers go by folder.

/**
 * The files of one subject share a process, and the processes begin in this order, so the longest come first. The list has a test of
 * each room. Before you add a file, look at `npm test -- --times`.
 */
export const quick = {
  name: "quick",
  about: "chosen tests of every room, in under two minutes on two cores",
  /** Of processor time. */
  budgetSeconds: 150,
  files: {
    "generated programs": ["programs/programs"],
    "transactions, lists and sleeping keys": [
      "keys/direct/calls",
      "keys/direct/lists",
      "keys/direct/rollbacks",
      "keys/direct/work",
      "keys/birth",
      "keys/life",
      "lists/lists",
      "keys/sleep/effects",
      "keys/sleep/erasing",
      "keys/sleep/life",
      "keys/sleep/visits",
    ],
    "real nodes and kills": ["browser/calls", "cli/timers", "log/kill", "node/http", "node/node", "transport/listen"],
    "turns and the kernel": [
      "async/frames",
      "async/late-failures",
      "async/self-cancel",
      "effects/queues",
      "heap/heap",
      "heap/loaded-objects",
      "heap/values",
      "kernel/async-errors",
      "kernel/async-handlers",
      "turn/dead-letters",
      "turn/deferred",
      "kernel/kernel-loader",
      "turn/semantics",
      "executor/upgrade",
      "executor/volatile-fields",
      "scheduling/waiting",
    ],
    "the other rooms": [
      "archive/stores",
      "base/errors-documented",
      "base/queue",
      "better-auth/adapter",
      "check/apps",
      "codec/coded-error",
      "codec/text",
      "compile/async-functions",
      "compile/classes",
      "compile/write-forms",
      "dashboard/figures",
      "database/followed-log",
      "database/log-url",
      "driver/driver",
      "library/transaction/saga",
      "log/format",
      "log/turn-log",
      "observe/metrics",
      "observe/view",
      "cluster/part-watch",
      "postgres/scripted-pool",
      "protocol/handshake",
      "protocol/sent-and-received",
      "protocol/wire",
      "sim/fault-injection",
      "system/ports",
      "system/shell",
      "testing/system",
      "transport/frame-assembler",
    ],
    "the rooms and their imports": ["architecture"],
    "the old formats": ["keys/kept-records", "keys/kept-sorted-files", "node/format-fixtures"],
    "crash points": ["kernel-checking/crashpoints"],
  },
};

/**
 * Each of these tiers includes those before it. An entry is the beginning of a path below test/, and stands under `short` or `long` for
 * the files that are called *.test.ts or *.long.test.ts. The longest entry that matches a file decides its tier. The empty entries match
 * all other files, so a new file needs no entry.
 */
export const tiers = [
  {
    name: "core",
    about: "the short tests of the runtime's core",
    short: [
      "architecture.",
      "async/",
      "base/",
      "codec/",
      "compatibility/surface.",
      "driver/",
      "effects/",
      "executor/",
      "heap/",
      "kernel/",
      "keys/",
      "lists/",
      "log/",
      "node/format-fixtures.",
      "programs/",
      "protocol/",
      "runner/",
      "scheduling/",
      "service/",
      "turn/",
    ],
    long: [],
  },
  {
    name: "ci",
    about: "the other short tests, the kept releases and PostgreSQL",
    short: [""],
    long: ["better-auth/package.", "better-auth/suites.", "compatibility/", "database/", "postgres/"],
  },
  {
    name: "long",
    about: "all other long tests; they take hours",
    short: [],
    // With the named entries, CI would take far more than its 25 minutes.
    long: [
      "",
      "compatibility/sources/",
      "compatibility/cancelled-joins.",
      "compatibility/cancelled-timers.",
      "compatibility/erased-names.",
      "compatibility/hand-overs.",
      "compatibility/parts.",
      "compatibility/program-0.2.0.",
      "compatibility/program-0.3.0.",
      "compatibility/program-0.4.0.",
      "compatibility/program-0.5.0.",
      "compatibility/rates.",
      "compatibility/throttling.",
      "compatibility/parts-deployments.",
      "database/backup-names.",
      "database/pooler.",
      "database/postgres.",
      "database/sorted-files.",
      "database/surroundings.",
    ],
  },
];

/** The tier long runs these files in so many shards, because an interruption loses all that a running process has done. */
export const shards = {
  "test/compatibility/sources/sources.long.test.ts": 3,
  "test/memory/memory.long.test.ts": 6,
  "test/mutants/mutants.long.test.ts": 10,
};
