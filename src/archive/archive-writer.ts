/**
 * Archives the log of a running node, step by step. All its state is in the archive and in the log, so the process may
 * die at any moment and the next one resumes (K8). A *line* is a folder of the archive with a gapless sequence of
 * turns. The writer continues a line only if the log still has the last archived group, with the same content.
 * Otherwise it begins a new line, and the archive has a gap. Polling and backoff are in archive-thread.ts.
 */
import { MaceKenError } from "../base/error.ts";
import { readManifest } from "../log/disk/data-directory.ts";
import { pathIn, withFile } from "../log/disk/disk.ts";
import { listLogFiles } from "../log/disk/file-names.ts";
import { frameHeaderBytes, getU48 } from "../log/format/group-format.ts";
import { withLogErrors } from "../log/disk/log-error.ts";
import { LogFollower } from "../log/reading/log-follower.ts";
import { type ArchiveLine, grownName, isWrittenBy, lineOf, linesIn, type LineWriter } from "./archive-names.ts";
import { Cleaner, type CleanerPorts } from "./cleaner.ts";
import { type OwnedLine, ownerIn, withOwners } from "./line-owners.ts";
import { framesOfPiece, type PieceFrame } from "./log-pieces.ts";
import { getChecked, problemOf, putChecked } from "./object-store.ts";
import { costOf, type LinePorts, OpenLine } from "./open-line.ts";
import { listFiles, listPieces, listSnapshots } from "./restore-needs.ts";

export interface ArchiveWriterPorts extends LinePorts, CleanerPorts, LineWriter {
  /** Set if the node has grown to more parts within this incarnation: the last turn of the log that it had before. */
  readonly grownAfterTurn?: number | undefined;
  /** Called when a new line begins. `hasGap` is true if an earlier line of this incarnation could not be continued. */
  onLine(hasGap: boolean): void;
  /** Called once for the lines that other nodes have written under this node's name. */
  onNamesakes?(folders: readonly string[]): void;
}

const namesakeIntervalMs = 3_600_000;

export class ArchiveWriter {
  /** Whether the last step has shown that the archive works: it has stored turns, or has found nothing left to store. */
  isWorking = false;
  readonly #ports: ArchiveWriterPorts;
  #open: { readonly line: OpenLine; readonly name: ArchiveLine } | undefined;
  readonly #namesakes = new Set<string>();
  #nextNamesakesMs = 0;
  readonly #cleaner: Cleaner;

  constructor(ports: ArchiveWriterPorts) {
    this.#ports = ports;
    this.#cleaner = new Cleaner(ports);
  }

  /**
   * Does some of the work. Returns true if more work is ready. `isLast` means that the log is closed, so only its
   * remainder is archived. Errors: MK_ARCHIVE_UNAVAILABLE, and those of reading the log. Call it again after an error.
   */
  async step(isLast = false): Promise<boolean> {
    this.isWorking = false;
    // No line is open yet, and opening one at shutdown would take too long. The next process archives the remainder.
    if (isLast && this.#open === undefined) return false;
    this.#open ??= await this.#openLine();
    const { line, name } = this.#open;
    try {
      line.read();
      if (line.isPieceDue(isLast)) {
        await line.storePiece();
        this.isWorking = true;
        return true;
      }
      // Without a first snapshot, nothing can be restored.
      if (isLast) return !line.hasSnapshot && (await line.copySnapshot());
      await line.review();
      if (this.#ports.nowMs() >= this.#nextNamesakesMs) await this.#checkLines(name);
      if ((await line.copySnapshot()) || (await line.tendSorted())) return true;
      this.isWorking = line.hasSnapshot && line.isCaughtUp;
      return await this.#cleaner.step(name);
    } catch (error) {
      // Reopen the line in the next step, which detects the gap if the node has removed files that were not read yet.
      if (!(error instanceof MaceKenError && error.code === "MK_ARCHIVE_UNAVAILABLE")) this.#open = undefined;
      throw error;
    }
  }

  async #openLine(): Promise<{ readonly line: OpenLine; readonly name: ArchiveLine }> {
    const { name, incarnation, disk, directory, store, nowMs, takeSnapshot, onLine } = this.#ports;
    const { salt } = readManifest(disk, directory)!;
    const own = await this.#checkLines();
    const mine = own.findLast((line) => isWrittenBy(line, this.#ports));
    const continued = mine && (await this.#continue(mine.folder, salt));
    if (continued !== undefined) return { line: continued, name: mine! };
    const isResumed = mine !== undefined && (await this.#hasOnlyUploads(mine.folder));
    // A node's lines keep their order even if its clock has gone back.
    const begun = isResumed ? mine : lineOf(name, Math.max(nowMs(), (own.at(-1)?.beganMs ?? 0) + 1), incarnation);
    const { folder } = begun;
    await store.makeFolder(folder);
    const hasGap = mine !== undefined && !isResumed && (await this.#linkTo(mine.folder, folder));
    const files = await listFiles(store, folder);
    await takeSnapshot();
    const line = OpenLine.begin(this.#ports, files, salt);
    onLine(hasGap);
    return { line, name: begun };
  }

  /**
   * Returns the node's own lines, and reports those of other nodes with its name. A line that began after the `open` one is that
   * of a copy of this node.
   */
  async #checkLines(open?: ArchiveLine): Promise<ArchiveLine[]> {
    const { name, disk, directory, store, nowMs, onNamesakes } = this.#ports;
    const { owner } = ownerIn(readManifest(disk, directory)!);
    const lines = linesIn(await store.folders()).filter(({ node }) => node === name);
    const unknown = lines.filter((line) => !isWrittenBy(line, this.#ports));
    const isForeign = (line: OwnedLine): boolean => line.owner !== undefined && line.owner !== owner;
    const foreign = (await withOwners(store, unknown)).filter(isForeign).map(({ folder }) => folder);
    const last = open ?? lines.findLast((line) => isWrittenBy(line, this.#ports));
    const later = lines.filter(({ beganMs }) => beganMs > (last?.beganMs ?? Infinity)).map(({ folder }) => folder);
    const news = [...new Set([...foreign, ...later])].filter((folder) => !this.#namesakes.has(folder));
    for (const folder of news) this.#namesakes.add(folder);
    if (news.length > 0) onNamesakes?.(news);
    this.#nextNamesakesMs = nowMs() + namesakeIntervalMs;
    return lines.filter(({ folder }) => !foreign.includes(folder));
  }

  /**
   * Whether a line was interrupted while it uploaded its first sorted files, which may take hours. Its folder is then used
   * again, unless the node may have grown since: that changes the content of its files.
   */
  async #hasOnlyUploads(folder: string): Promise<boolean> {
    const { store, grownAfterTurn } = this.#ports;
    const has = async (prefix: string): Promise<boolean> => (await store.list(folder, prefix)).length > 0;
    if (grownAfterTurn !== undefined || !(await has("sorted-"))) return false;
    return !(await has("log-")) && !(await has("part-"));
  }

  /**
   * If the earlier line dates from before the node grew, records that in the new line. Returns whether turns are
   * missing between the two.
   */
  async #linkTo(earlier: string, folder: string): Promise<boolean> {
    const { store, grownAfterTurn } = this.#ports;
    if (grownAfterTurn === undefined) return true;
    const lastTurn = (await listPieces(store, earlier)).at(-1)?.turn ?? 0;
    if (lastTurn <= grownAfterTurn) await putChecked(store, folder, grownName(grownAfterTurn), new Uint8Array(0));
    return lastTurn !== grownAfterTurn;
  }

  async #continue(folder: string, salt: number): Promise<OpenLine | undefined> {
    const { disk, directory, store } = this.#ports;
    const pieces = await listPieces(store, folder, this.#firstGroup());
    const end = pieces.at(-1);
    if (end === undefined) return undefined;
    await store.tidy(folder);
    let frames: PieceFrame[] = [];
    const damage = await problemOf(async () => {
      frames = [...framesOfPiece(disk, salt, end.name, await getChecked(store, folder, end.name))];
    });
    // Later turns would be behind the damaged piece.
    if (damage !== undefined) return undefined;
    const log = new LogFollower(disk, directory, salt, end.last - 1);
    for (const { frame } of log.groups()) {
      if (frame.group !== end.last || frame.payloadCrc !== frames.at(-1)!.frame.payloadCrc) return undefined;
      const snapshot = (await listSnapshots(store, folder)).at(-1);
      const since = pieces.filter(({ turn }) => turn > (snapshot?.turn ?? 0));
      return new OpenLine(this.#ports, salt, log, {
        group: end.last,
        turn: end.turn,
        ms: end.ms,
        snapshot,
        sinceSnapshotBytes: since.reduce((sum, { bytes }) => sum + costOf(bytes), 0),
        files: await listFiles(store, folder),
      });
    }
    return undefined;
  }

  /** The first group that is still in the log, or an earlier one. */
  #firstGroup(): number {
    const { disk, directory } = this.#ports;
    return withLogErrors(() => {
      const [first] = listLogFiles(disk, directory).segments;
      if (first === undefined) return 0;
      const header = new Uint8Array(frameHeaderBytes);
      withFile(disk, pathIn(directory, first.name), "read", (file) => disk.read(file, 0, header));
      // This is the offset of the group number in a frame's header (log/format/group-format.ts).
      return getU48(header, 24);
    });
  }
}
