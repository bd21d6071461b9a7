/** Every command of `maceken`, in the order of its help. The file of a command is only loaded when that command is used. */
import type { CommandSpec } from "./command/command.ts";
// `run` is imported statically, so that the bundle has it in the first file and a restart loads no second one.
import { command as run } from "./run/run.ts";

export const commands: Readonly<Record<string, () => Promise<{ readonly command: CommandSpec }>>> = {
  new: () => import("./run/new.ts"),
  dev: () => import("./run/dev.ts"),
  run: async () => ({ command: run }),
  key: () => import("./run/key.ts"),
  inspect: () => import("./operate/inspect.ts"),
  keys: () => import("./operate/keys.ts"),
  list: () => import("./operate/list.ts"),
  query: () => import("./operate/query.ts"),
  sql: () => import("./tables/sql.ts"),
  export: () => import("./tables/export.ts"),
  import: () => import("./import/import.ts"),
  find: () => import("./operate/find.ts"),
  history: () => import("./operate/history.ts"),
  log: () => import("./operate/log.ts"),
  verify: () => import("./data/verify.ts"),
  status: () => import("./operate/status.ts"),
  backup: () => import("./data/backup.ts"),
  archive: () => import("./data/archive.ts"),
  restore: () => import("./data/restore.ts"),
  compact: () => import("./upkeep/compact.ts"),
  purge: () => import("./upkeep/purge.ts"),
  forget: () => import("./upkeep/forget.ts"),
  upgrade: () => import("./upgrade/upgrade.ts"),
  backlog: () => import("./operate/backlog.ts"),
  dead: () => import("./operate/dead.ts"),
  peers: () => import("./operate/peers.ts"),
  calls: () => import("./operate/calls.ts"),
  // The earlier name of `calls`.
  frames: () => import("./operate/calls.ts"),
  timers: () => import("./operate/timers.ts"),
  effects: () => import("./operate/effects.ts"),
  simulate: () => import("./check/simulate.ts"),
  check: () => import("./check/check.ts"),
  replay: () => import("./check/replay.ts"),
  compile: () => import("./run/compile.ts"),
  openapi: () => import("./run/openapi.ts"),
  explain: () => import("./command/explain.ts"),
};

/** Loads every command, once each even if it has two names. */
export async function loadCommands(): Promise<CommandSpec[]> {
  return [...new Set(await Promise.all(Object.values(commands).map(async (load) => (await load()).command)))];
}
