/**
 * Finds out which processes have the other parts of a node, without asking those processes: from the locks on their
 * directories, or from the leases and views in the database.
 *
 * A part's *view* lists the parts that it cannot reach (discovery/views-table.ts). A row's `sign` changes whenever its lease is renewed.
 */
import { dirname } from "node:path";
import { performance } from "node:perf_hooks";
import { nameOfPart, type NodePart } from "../../base/part.ts";
import { hostName } from "../../database/claim.ts";
import type { OwnedLog } from "../../database/owned-log.ts";
import type { PartProcess } from "../../driver/parts/part-contact.ts";
import { lockOwner, nameOfOwner } from "../../log/disk/directory-lock-node.ts";
import { partDirectory } from "../discovery/parts-directory.ts";
import { exchangeViews, type OwnersAndViews, type PublishedView } from "../discovery/views-table.ts";
import type { Evidence } from "./diagnosis.ts";
import { whatStopped } from "../../system/processes.ts";

export type FoundOwners = ReadonlyMap<number, Evidence["owner"]>;

/**
 * Publishes this part's view where that is needed, and returns the owners of the parts that it suspects. A part is left
 * out if it is too early to tell. `lastMet` returns the process of a part that this one has talked with last. Errors:
 * those of the database.
 */
export type FindOwners = (view: PublishedView, lastMet: (index: number) => MetProcess) => Promise<FoundOwners>;

export type MetProcess = PartProcess | "none";

/** `directory`: that of this part. */
export function ownersInDirectory(directory: string): FindOwners {
  return async ({ suspects }, lastMet) => {
    const owners = new Map<number, Evidence["owner"]>();
    for (const index of suspects) {
      const owner = await lockOwner(partDirectory(dirname(directory), index));
      if (owner === undefined) {
        owners.set(index, "none");
        continue;
      }
      const { pid } = owner;
      const met = lastMet(index);
      owners.set(index, {
        name: nameOfOwner(owner),
        state: pid !== null && whatStopped(pid) !== undefined ? "suspended" : "runs",
        wasMet: met !== "none" && (pid === null || met.id === String(pid)),
        missesUs: undefined,
        isLocal: true,
      });
    }
    return owners;
  };
}

/** An owner that has not renewed its lease for this long is lost. */
const leaseLostMs = 1_500;

interface Reading extends OwnersAndViews {
  readonly atMs: number;
}

export function ownersInDatabase(log: OwnedLog, part: NodePart): FindOwners {
  const ownName = nameOfPart(part.node, part.index);
  /** Earlier readings, the latest first. A lease is judged by comparing two readings. */
  let earlier: readonly Reading[] = [];
  return async (view, lastMet) => {
    const names = [ownName, ...view.suspects.map((index) => nameOfPart(part.node, index))];
    const now: Reading = { ...(await exchangeViews(log, view, names)), atMs: performance.now() };
    const before = earlier.find(({ atMs }) => now.atMs - atMs >= leaseLostMs);
    const recent = earlier.filter(({ atMs }) => before === undefined || atMs >= before.atMs);
    earlier = view.suspects.length === 0 ? [] : [now, ...recent];
    const owners = new Map<number, Evidence["owner"]>();
    for (const index of view.suspects) {
      const name = nameOfPart(part.node, index);
      const row = now.owners.get(name);
      const rowBefore = before?.owners.get(name);
      if (row === undefined) owners.set(index, "none");
      else if (rowBefore === undefined) continue;
      // While commits wait for a replica, no process can renew its lease.
      else if (now.owners.get(ownName)?.sign === before!.owners.get(ownName)?.sign) owners.set(index, "unknown");
      else {
        const met = lastMet(index);
        const wasMet = met !== "none" && row.id === met.id;
        const isLocal = row.host === hostName;
        const hasLease = row.sign !== rowBefore.sign;
        owners.set(index, {
          name: `process ${row.pid} on ${row.host}`,
          state: hasLease ? "runs" : isLocal && whatStopped(row.pid) !== undefined ? "suspended" : "lost",
          wasMet,
          missesUs: now.views === undefined ? undefined : misses(now.views.get(name), wasMet),
          isLocal,
        });
      }
    }
    return owners;
  };

  /**
   * Whether the other part cannot reach this one. A new process suspects all parts until it has connected, so for it
   * only `missing` counts.
   */
  function misses(view: PublishedView | undefined, wasMet: boolean): boolean {
    if (view === undefined) return false;
    return wasMet ? view.suspects.includes(part.index) : view.missing.some((each) => each.part === part.index);
  }
}
