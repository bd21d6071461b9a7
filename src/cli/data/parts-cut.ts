/**
 * Finds a consistent cut, that is a turn for each part of a node at which all parts fit together: none has consumed a message that its sender has not sent yet,
 * and none has forgotten a message that its receiver has not consumed yet. Logs that were copied one after the other end at different
 * times, so some give up their last turns. The state at any one instant fits (K2, K5), so a log keeps at least what was durable when
 * the first copy began. Reads only the heads of records, and changes nothing.
 */
import { nameOfPart } from "../../base/part.ts";
import { KernelLoader } from "../../kernel/kernel-loader.ts";
import { NodeDisk } from "../../log/disk/disk-node.ts";
import { withLogErrors } from "../../log/disk/log-error.ts";
import { LogFollower } from "../../log/reading/log-follower.ts";
import { newestSnapshot } from "../../log/reading/snapshot-reader.ts";
import { requireDirectory, kernelWithoutApp } from "../../observe/log/read-directory.ts";
import type { Channel } from "../../protocol/channel.ts";

export interface PartsCut {
  /** For each part, the last turn that it keeps, and the last turn in its log. */
  readonly turns: readonly number[];
  readonly lastTurns: readonly number[];
  /** False if the logs have no consistent cut. Each part then keeps all its turns. */
  readonly fits: boolean;
}

type Marks = Pick<Channel, "sent" | "executed" | "acknowledged">;
const noMarks: Marks = { sent: 0, executed: 0, acknowledged: 0 };

/** The sequence numbers of a part's channels, with an undo log that takes them back to earlier turns. */
class ChannelHistory {
  turn: number;
  readonly #marks = new Map<string, Marks>();
  readonly #changes: { readonly turn: number; readonly peer: string; readonly before: Marks }[] = [];

  /** Without `canGoBack` no undo log is kept, which saves memory. */
  constructor(path: string, canGoBack: boolean) {
    const disk = new NodeDisk();
    const { directory, manifest } = requireDirectory(disk, path);
    // A snapshot shows effects of the turns that ran while it was written.
    const firstTurn = withLogErrors(() => newestSnapshot(disk, directory, manifest.salt))?.end.durableTurn ?? 1;
    const kernel = kernelWithoutApp(manifest);
    const loader = new KernelLoader(kernel, { skipsHeap: true });
    const noteAll = (turn: number): void => {
      for (const { peer, sent, executed, acknowledged } of kernel.view.channels.all()) {
        const before = this.with(peer);
        if (sent === before.sent && executed === before.executed && acknowledged === before.acknowledged) continue;
        if (canGoBack && turn > firstTurn) this.#changes.push({ turn, peer, before });
        this.#marks.set(peer, { sent, executed, acknowledged });
      }
    };
    const log = new LogFollower(disk, directory, manifest.salt);
    for (const chunk of log.chunks()) loader.snapshotChunk(chunk);
    noteAll(0);
    if (canGoBack) loader.watch({ image() {}, entry() {}, turn: ({ turn }) => noteAll(turn) });
    for (const { bytes } of log.entries()) loader.records(bytes);
    noteAll(0);
    this.turn = kernel.view.executed;
  }

  /** The sequence numbers of the channel to this peer after `turn`. */
  with(peer: string): Marks {
    return this.#marks.get(peer) ?? noMarks;
  }

  /** Undoes the last turn that changed a channel. Returns false if the log does not reach back that far. */
  goBack(): boolean {
    const turn = this.#changes.at(-1)?.turn;
    if (turn === undefined) return false;
    while (this.#changes.at(-1)?.turn === turn) {
      const { peer, before } = this.#changes.pop()!;
      this.#marks.set(peer, before);
    }
    this.turn = turn - 1;
    return true;
  }
}

/** The latest turns that fit. `directories`: of all parts, in order. Errors: those of reading a log. */
export function findCut(node: string, directories: readonly string[]): PartsCut {
  let lastTurns: number[] = [];
  for (const canGoBack of [false, true]) {
    const parts = directories.map((directory) => new ChannelHistory(directory, canGoBack));
    lastTurns = parts.map(({ turn }) => turn);
    if (makeFit(node, parts)) return { turns: parts.map(({ turn }) => turn), lastTurns, fits: true };
  }
  return { turns: lastTurns, lastTurns, fits: false };
}

function makeFit(node: string, parts: readonly ChannelHistory[]): boolean {
  const names = parts.map((_, index) => nameOfPart(node, index));
  for (let hasChanged = true; hasChanged;) {
    hasChanged = false;
    for (const [index, part] of parts.entries())
      for (const [at, other] of parts.entries()) {
        const theirs = other.with(names[index]!);
        const isAhead = ({ executed, acknowledged }: Marks): boolean =>
          executed > theirs.sent || acknowledged > theirs.executed;
        while (isAhead(part.with(names[at]!))) {
          if (!part.goBack()) return false;
          hasChanged = true;
        }
      }
  }
  return true;
}
