/**
 * Each thread and child process of the package, by the file that starts it. threads.test.ts keeps this list complete, and
 * threads.long.test.ts fails unless it has seen each entry at work in an installation.
 */
export const startedPrograms: Readonly<Record<string, readonly string[]>> = {
  "src/archive/archiving.ts": ["archive thread"],
  "src/cli/command/database-files.ts": ["database thread"],
  "src/cli/run/dev-process.ts": ["dev-node.js"],
  "src/cli/run/run.ts": ["part-entry.js run", "part-entry.js try", "part-entry.js wait"],
  "src/database/node-ports.ts": ["heartbeat thread"],
  "src/log/disk/disk-threads-node.ts": ["disk thread"],
  "src/node/merging/merge-offloader.ts": ["merge thread"],
  "src/node/operators/past.ts": ["past thread"],
  "src/node/watching/watchdog.ts": ["watchdog thread"],
};
