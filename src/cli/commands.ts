/** Every command of `maceken`, in the order of its help. The file of a command is only loaded when that command is used. */
import type { CommandSpec } from "./command/command.ts";
// `run` is imported statically, so that the bundle has it in the first file and a restart loads no second one.
import { command as run } from "./run/run.ts";

type CommandLoaders = Readonly<Record<string, () => Promise<{ readonly command: CommandSpec }>>>;

/** The commands under each heading of the help. */
const groups: Readonly<Record<string, CommandLoaders>> = {
  "Write and run a program": {
    new: () => import("./run/new.ts"),
    dev: () => import("./run/dev.ts"),
    run: async () => ({ command: run }),
    key: () => import("./run/key.ts"),
    compile: () => import("./run/compile.ts"),
    openapi: () => import("./run/openapi.ts"),
    unchecked: () => import("./run/unchecked.ts"),
  },
  "Check it before a deployment": {
    simulate: () => import("./check/simulate.ts"),
    check: () => import("./check/check.ts"),
    replay: () => import("./check/replay.ts"),
    upgrade: () => import("./upgrade/upgrade.ts"),
  },
  "Read, export and import data": {
    inspect: () => import("./operate/inspect.ts"),
    keys: () => import("./operate/keys.ts"),
    list: () => import("./operate/list.ts"),
    query: () => import("./operate/query.ts"),
    sql: () => import("./tables/sql.ts"),
    export: () => import("./tables/export.ts"),
    import: () => import("./import/import.ts"),
  },
  "Find out what is wrong": {
    status: () => import("./operate/status.ts"),
    backlog: () => import("./operate/backlog.ts"),
    find: () => import("./operate/find.ts"),
    history: () => import("./operate/history.ts"),
    log: () => import("./operate/log.ts"),
    explain: () => import("./command/explain.ts"),
  },
  "Handle work that waits or has failed": {
    dead: () => import("./operate/dead.ts"),
    calls: () => import("./operate/calls.ts"),
    timers: () => import("./operate/timers.ts"),
    effects: () => import("./operate/effects.ts"),
    peers: () => import("./operate/peers.ts"),
  },
  "Back up, restore and maintain data": {
    backup: () => import("./data/backup.ts"),
    archive: () => import("./data/archive.ts"),
    restore: () => import("./data/restore.ts"),
    verify: () => import("./data/verify.ts"),
    compact: () => import("./upkeep/compact.ts"),
    purge: () => import("./upkeep/purge.ts"),
    forget: () => import("./upkeep/forget.ts"),
  },
};

export const commands: CommandLoaders = Object.assign({}, ...Object.values(groups));

export async function loadCommands(loaders = commands): Promise<CommandSpec[]> {
  return Promise.all(Object.values(loaders).map(async (load) => (await load()).command));
}

/** Loads every command, and returns them by heading. */
export async function loadGroups(): Promise<Map<string, CommandSpec[]>> {
  const loaded = new Map<string, CommandSpec[]>();
  for (const [heading, loaders] of Object.entries(groups)) loaded.set(heading, await loadCommands(loaders));
  return loaded;
}
