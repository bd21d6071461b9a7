/**
 * Periodically removes the objects that retention.ts finds superfluous. The cleaner runs concurrently with the writer,
 * so neither a long listing nor a store that refuses to delete keeps turns from being archived. In a node in parts, the
 * first part that writes to a store cleans up for all parts.
 */
import { MaceKenError, messageOf } from "../base/error.ts";
import { delay } from "../base/timers-node.ts";
import { type ArchiveLine, isFirstChunk, linesIn } from "./archive-names.ts";
import type { ObjectCheck } from "./check-objects.ts";
import { type KnownPart, lastLineOf, withOwners } from "./line-owners.ts";
import type { ObjectStore } from "./object-store.ts";
import { type Superfluous, successorCheck, superfluousObjects } from "./retention.ts";

export interface Cleaned {
  /** Why expired objects could not be removed; null if all were. */
  readonly trouble: string | null;
  /** The store keeps old versions of what was removed. */
  readonly isOnlyHidden: boolean;
}

export interface CleanerPorts {
  /** All parts, if the node has several. Nothing is removed until this part has met the others. */
  parts?(): readonly KnownPart[] | undefined;
  readonly store: ObjectStore;
  readonly keepMs: number | undefined;
  nowMs(): number;
  onCleaned?(cleaned: Cleaned): void;
}

const removedAtOnce = 16;
/** How many times per `keepMs` the archive is scanned for expired objects. */
const scansPerRetention = 8;
const retryAfterFailureMs = 3_600_000;
const maxWaitMs = 1_000;

export class Cleaner {
  readonly #ports: CleanerPorts;
  #nextCleanupMs = 0;
  #running: Promise<void> | undefined;
  #isOnlyHidden = false;
  /** It remembers the objects that were found whole until a cleanup succeeds, so that a retry does not read them again. */
  #check: ObjectCheck;

  constructor(ports: CleanerPorts) {
    this.#ports = ports;
    this.#check = successorCheck(ports.store);
  }

  /** Starts a cleanup if one is due, and waits for it for at most a second. Returns true if it is still running. */
  async step(open: ArchiveLine): Promise<boolean> {
    const { keepMs, nowMs, onCleaned } = this.#ports;
    const parts = this.#ports.parts?.() ?? [{ name: open.node, incarnation: open.incarnation, key: "" }];
    if (parts.some(({ incarnation }) => incarnation === "")) return false;
    if (keepMs === undefined || (this.#running === undefined && nowMs() < this.#nextCleanupMs)) return false;
    this.#running ??= this.#clean(keepMs, open, parts)
      .catch(formatTrouble)
      .then((trouble) => {
        this.#running = undefined;
        if (trouble === null) this.#check = successorCheck(this.#ports.store);
        else this.#check.forgetProblems();
        this.#nextCleanupMs =
          nowMs() + Math.min(keepMs / scansPerRetention, trouble === null ? Infinity : retryAfterFailureMs);
        onCleaned?.({ trouble, isOnlyHidden: this.#isOnlyHidden });
      });
    await Promise.race([this.#running, delay(maxWaitMs)]);
    return this.#running !== undefined;
  }

  /**
   * Returns the store's first refusal, or null. A store may lock objects for longer than `keepMs`, so after a refusal
   * only objects of twice the age are tried.
   */
  async #clean(keepMs: number, own: ArchiveLine, parts: readonly KnownPart[]): Promise<string | null> {
    const { store, nowMs } = this.#ports;
    const lines = Map.groupBy(linesIn(await store.folders()), ({ node }) => node);
    const open: ArchiveLine[] = [];
    for (const part of parts) {
      const line = part.name === own.node ? own : await openLineOf(store, part, lines.get(part.name) ?? []);
      if (line !== undefined) open.push(line);
      if (open.length > 0 && open[0] !== own) return null;
    }
    let refusal: string | null = null;
    for (let ageMs = keepMs; ageMs < nowMs(); ageMs *= 2) {
      const superfluous = await superfluousObjects(store, open, nowMs() - ageMs, this.#check);
      try {
        await this.#remove(superfluous);
        break;
      } catch (error) {
        refusal ??= messageOf((error as Error).cause ?? error);
      }
    }
    const cold = (await withOwners(store, lines.get(own.node) ?? [])).find(({ isCold }) => isCold);
    return refusal ?? (cold ? `${cold.folder} is in a storage class that cannot be read` : null);
  }

  async #remove(all: readonly Superfluous[]): Promise<void> {
    const { store } = this.#ports;
    const kindOf = ({ name }: Superfluous): string =>
      isFirstChunk({ name }) ? "first chunk" : name.slice(0, name.indexOf("-"));
    for (let at = 0; at < all.length;) {
      // Remove one kind at a time, so that a snapshot that cannot be removed keeps its chunks and its log.
      const next = all.slice(at, at + removedAtOnce);
      const other = next.findIndex((each) => kindOf(each) !== kindOf(next[0]!));
      const some = other < 0 ? next : next.slice(0, other);
      const results = await Promise.all(some.map(({ folder, name }) => store.remove(folder, name)));
      this.#isOnlyHidden ||= results.includes("hidden");
      for (const folder of new Set(some.map((each) => each.folder))) await store.tidy(folder);
      at += some.length;
    }
  }
}

/** Undefined if the part does not write to this store, or if its lines cannot be told from those of another node. */
async function openLineOf(
  store: ObjectStore,
  part: KnownPart,
  namesakes: ArchiveLine[],
): Promise<ArchiveLine | undefined> {
  const lines = await withOwners(store, namesakes);
  const hasOneOwner = new Set(lines.flatMap(({ owner }) => owner ?? [])).size === 1;
  return lastLineOf(part, lines) ?? (part.key === "" && hasOneOwner ? lines.at(-1) : undefined);
}

function formatTrouble(error: unknown): string {
  const isDamage = error instanceof MaceKenError && error.code === "MK_ARCHIVE_DAMAGED";
  return isDamage ? `they stay until later turns can be restored: ${error.message}` : messageOf(error);
}
