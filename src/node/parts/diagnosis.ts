/** Says why a part does not answer, and what to do about it, from the evidence that part-watch.ts has collected. Pure. */
import type { Reach } from "../../kernel/kernel-view.ts";
import type { MissingPart } from "../../observe/state/missing-parts.ts";

/** The process that has the lock on a part's directory, or the lease on its log in the database. */
export interface PartOwner {
  /** Such as "process 4711 on db2". */
  readonly name: string;
  /** "suspended": by a signal. "lost": it does not renew its lease. "runs" includes a blocked event loop. */
  readonly state: "runs" | "suspended" | "lost";
  /** Whether this part has talked with this very process. */
  readonly wasMet: boolean;
  /** Whether it reports that it cannot reach this part either. Undefined if it has no way to report that. */
  readonly missesUs: boolean | undefined;
  /** Whether it runs on this machine. */
  readonly isLocal: boolean;
}

export interface Evidence {
  /**
   * How the contact was lost. "silent": the connection is open, but nothing arrives. "deaf": its heartbeats say that it
   * hears nothing from this part. "left": it has announced a clean stop. "away": there is no connection.
   */
  readonly lostAs: "silent" | "deaf" | "left" | "away";
  readonly reach: Reach;
  /** "unknown" if the database does not say. */
  readonly owner: PartOwner | "none" | "unknown";
  /** The host of this part. */
  readonly host: string;
}

export type Diagnosis = Pick<MissingPart, "cause" | "why" | "remedy">;

const checkNetwork =
  "Check the network and the firewalls between the two machines, in both directions, and that the address of --listen can be reached from the other machine. Messages are kept until then.";
const startAgain =
  "Start its process again. `maceken run --parts` does so by itself; if it keeps failing, its notes have the error. Messages are kept until then.";
const endProcess =
  "If it stays like this, kill that process: nothing durable is lost, and `maceken run --parts` starts another one.";

export function diagnose({ lostAs, reach, owner, host }: Evidence): Diagnosis {
  const dialError = reach.state === "unreachable" ? ` (${reach.reason})` : "";
  if (reach.state === "refused")
    return {
      cause: "unreachable",
      why: `the connection is refused with ${reach.code}`,
      remedy: `\`maceken explain ${reach.code}\` says what to do.`,
    };
  if (owner === "unknown")
    return {
      cause: "unknown",
      why: `there is no contact with it${dialError}, and the database does not say whether its process is running`,
      remedy: "Check the database first: while that is away, no part can start or move.",
    };
  if (owner === "none") return { cause: "stopped", why: "its last process has ended", remedy: startAgain };
  if (owner.state === "suspended")
    return {
      cause: "hung",
      why: `${owner.name} is suspended, by SIGSTOP or a debugger`,
      remedy: `Resume it with \`kill -CONT\`. ${endProcess}`,
    };
  // The machine of a process that has ended closes its connections, and refuses new ones.
  const wentSilent = lostAs === "silent" && owner.wasMet && !dialError.includes("ECONNREFUSED");
  if (owner.state === "lost")
    return wentSilent
      ? {
          cause: "hung",
          why: `${owner.name} answers neither this part nor the database: it is suspended, or its machine is down or cut off`,
          remedy: "Check that machine. A standby on another machine would take over by itself: start one.",
        }
      : { cause: "stopped", why: `${owner.name} has ended without a clean stop`, remedy: startAgain };
  const isCutOff = lostAs === "deaf" || (lostAs === "away" && owner.wasMet && !owner.isLocal);
  if (owner.missesUs === true || isCutOff) {
    const failure =
      lostAs === "deaf"
        ? `nothing that ${host} sends arrives there`
        : `the network between it and ${host} fails${dialError || " (packets are dropped)"}`;
    return { cause: "unreachable", why: `${owner.name} is running, but ${failure}`, remedy: checkNetwork };
  }
  if (!wentSilent)
    return {
      cause: "starting",
      why: `${owner.name} has its log, but has not connected${dialError}`,
      remedy: `A large state takes a while to load. If that process has reported that it is ready, check the network between the machines. Otherwise it may hang. ${endProcess}`,
    };
  if (owner.missesUs === undefined && !owner.isLocal)
    return {
      cause: "unknown",
      why: `${owner.name} is running: either its event loop is blocked, or the network drops packets between it and ${host}`,
      remedy: `Run \`maceken status\` on that machine. If the part answers there, check the network. ${endProcess}`,
    };
  return {
    cause: "hung",
    why: `the event loop of ${owner.name} is blocked, probably by a handler or an effect that does not return`,
    remedy: `A turn that exceeds --max-turn-ms ends its process, with a note that names the handler. ${endProcess}`,
  };
}
