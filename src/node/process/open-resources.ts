/** Counts the timers, connections and child processes that keep this process running. They are a sign of unfinished work. */

export interface OpenResources {
  readonly timers: number;
  readonly sockets: number;
  readonly childProcesses: number;
}

export function countOpenResources(): OpenResources {
  const types = process.getActiveResourcesInfo();
  const count = (type: string): number => types.filter((each) => each === type).length;
  return { timers: count("Timeout"), sockets: count("TCPSocketWrap"), childProcesses: count("ProcessWrap") };
}

/** How many more are open now than in `before`. */
export function resourcesAddedSince(before: OpenResources): OpenResources {
  const now = countOpenResources();
  const added = (name: keyof OpenResources): number => Math.max(0, now[name] - before[name]);
  return { timers: added("timers"), sockets: added("sockets"), childProcesses: added("childProcesses") };
}
