/** The runs behind the published figures. `npm run bench -- publish` repeats them, and the pages quote their commands. */

export interface PublishedRun {
  /** The arguments of `npm run bench`, without `--save`. */
  readonly args: string;
  /** True if the benchmark saves its results by itself. The others get `--save bench/published/NAME.json`. */
  readonly savesItself?: true;
}

export const publishedRuns = {
  suite: { args: "--runs 5" },
  parts: { args: "parts" },
  "peers-workflows": { args: "peers --workflows" },
  peers: { args: "peers --seconds 2" },
  "peers-orders": { args: "peers --keys 100000 --seconds 15" },
  tpcc: { args: "tpcc" },
  sleep: { args: "sleep --keys 1000000 --new-machine" },
  pause: { args: "pause --awake-memory 16MB,64MB,1GB --rounds 3" },
  rebuild: { args: "rebuild --rounds 3" },
  lists: { args: "lists" },
  "lists-million": { args: "lists --keys 1000000" },
  select: { args: "select" },
  login: { args: "login" },
  backlog: { args: "backlog" },
  export: { args: "export --keys 1000000" },
  import: { args: "import --rows 400000" },
  streams: { args: "streams --seconds 15" },
  servers: { args: "servers" },
  next: { args: "next" },
  paper: { args: "paper", savesItself: true },
} as const satisfies Record<string, PublishedRun>;

export type RunName = keyof typeof publishedRuns;
