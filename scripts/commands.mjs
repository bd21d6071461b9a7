// The programs behind `npm run campaign`, `npm run bench` and `npm run example`. A row has a name, a file, and a line for --help.
// `withoutName` is the program that runs if no name is given. A name may also be written with its `prefix`.
export const commands = {
  campaign: {
    about: "Long searches for faults. Those that are random draw a new seed, unless --seed or MACEKEN_SEED gives one.",
    programs: [
      ["crash", "test/crash/campaign.ts", "real nodes that are killed at random"],
      [
        "crash:sleep",
        "test/crash/sleep-campaign.ts",
        "a real node with far more keys than heap, which is killed at random and upgraded once",
      ],
      ["faults", "test/faults/host-operations/campaign.ts", "a real node whose disk operations fail"],
      [
        "deployments",
        "test/deployments/campaign.ts",
        "versions of the marketplace's apps that are deployed in a row, some of them bad",
      ],
      [
        "failovers",
        "test/database/failovers.ts",
        "the marketplace with its logs in PostgreSQL, whose primary is killed too",
      ],
      [
        "parts",
        "test/cluster/soak/campaign.ts",
        "a node in parts under kills, moves, failovers and interrupted deployments",
      ],
      [
        "endurance",
        "test/database/endurance.ts",
        "logs in PostgreSQL under a long outage, a large backlog and a large snapshot",
      ],
      ["backlog", "test/backlog/campaign.ts", "a year of a subscription product whose renewals fall due together"],
      ["bits", "test/bits/campaign.ts", "data directories with a flipped bit"],
      ["fuzz", "test/fuzz/campaign.ts", "corrupted frames, files and requests"],
      ["memory", "test/memory/campaign.ts", "a node with a small heap that clients, or its own work, try to fill"],
      ["simulate", "test/sim/campaign.ts", "simulated nodes with faults of every kind"],
      ["crashpoints", "test/kernel-checking/campaign.ts", "simulated kernels that crash at every possible point"],
      [
        "programs",
        "test/programs/campaign.ts",
        "generated programs that combine all features, against the numbered guarantees",
      ],
      [
        "programs:twin",
        "test/programs/twin/campaign.ts",
        "generated programs that must do the same awake, asleep, restarted and in parts",
      ],
      [
        "programs:edits",
        "test/programs/edits/campaign.ts",
        "generated deployments that edit lists, their helpers and `upgraded`",
      ],
      [
        "check:deployed",
        "test/check/deployed/campaign.ts",
        "the checker's verdicts on drawn deployments, judged by real kernels",
      ],
      [
        "programs:teams",
        "test/programs/teams/campaign.ts",
        "generated pairs of apps that are deployed and rolled back in any order",
      ],
      [
        "programs:errors",
        "test/programs/errors/campaign.ts",
        "generated async methods whose errors and compensations must not vanish",
      ],
      [
        "mutants",
        "test/mutants/campaign.ts",
        "whether simulate and crashpoints find bugs that were planted on purpose",
      ],
      ["heap:torture", "test/heap/torture/main.ts", "random programs and real libraries on the heap"],
      [
        "deployments:edits",
        "test/deployments/edits/campaign.ts",
        "drawn edits of async methods whose calls are suspended",
      ],
      ["await:fuzz", "test/async/await-fuzz.ts", "random async handlers"],
      ["check:examples", "test/examples/campaign.ts", "every state of the worlds in examples/"],
      ["matrix", "test/builds/matrix.ts", "every usual compiler, bundler, test runner, runtime and web framework"],
      ["coverage", "scripts/coverage.mjs", "which branches of log, protocol and kernel the tests take"],
    ],
  },
  bench: {
    about: "Benchmarks. Without a name, the suite runs.",
    withoutName: "bench/main.ts",
    prefix: "bench:",
    programs: [
      ["sleep", "bench/sleep.ts", "memory, writes, pages and restarts of a node whose keys sleep"],
      ["pause", "bench/pause/main.ts", "how long requests wait at a kill, a take-over or a failover"],
      ["tpcc", "bench/tpcc/main.ts", "transactions derived from TPC-C, beside PostgreSQL"],
      ["peers", "bench/peers/main.ts", "other systems with the same work"],
      ["growth", "bench/growth.ts", "whether a step gets slower with more keys, timers, waiting calls or data"],
      ["savepoints", "bench/savepoints.ts", "whether a direct call gets slower beside a larger collection"],
      ["workflows", "bench/workflows.ts", "what a history adds to a workflow, or the same workflows in another commit"],
      ["start", "bench/start.ts", "the restart and the memory of a small node"],
      ["lists", "bench/lists.ts", "pages, writes and erasures with a list, beside PostgreSQL"],
      ["select", "bench/select/main.ts", "searches and sums with `select`, beside SQLite's FTS5 and PostgreSQL"],
      [
        "login",
        "bench/login/main.ts",
        "`authenticate` and the restart of the product template, with few and many users",
      ],
      ["streams", "bench/streams.ts", "changes beside 10,000 idle web pages, and tokens that stream to pages"],
      ["publish", "bench/publish/main.ts", "the published figures that this version lacks"],
      [
        "page",
        "bench/publish/write-pages.ts",
        "measures nothing, but writes the page of results and the figures that other pages quote",
      ],
      ["paper", "bench/paper/main.ts", "the experiments of the paper on which MaceKen is based"],
    ],
  },
  example: {
    about: "Examples that run in several processes. `npm start` runs the marketplace.",
    programs: [
      ["kv", "examples/kv/main.ts", "a key-value store on eight processes that are killed"],
      ["graph", "examples/graph/main.ts", "a computation on a graph whose processes are killed"],
    ],
  },
};
