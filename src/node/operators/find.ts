/** A node's answer to `maceken find`: what waits (find-waiting.ts) and what is stored (find-stored.ts), within a time limit. */
import { MaceKenError } from "../../base/error.ts";
import { takeFirst } from "../../base/first-items.ts";
import { clearTimeout, setTimeout } from "../../base/timers-node.ts";
import { Hits, type Findings } from "../../observe/state/hits.ts";
import { matchingWord } from "../../observe/format/word-match.ts";
import { peerNames } from "./attention.ts";
import { maxNodes, type NodeFindings } from "./find-client.ts";
import type { StoredQuestion } from "./find-stored.ts";
import { findWaiting, type Searched } from "./find-waiting.ts";
import { inSlices } from "../process/slices.ts";

const waitingTimeoutMs = 4_000;
/** This is shorter than the clients' timeout. */
const storedTimeoutMs = 12_000;
const maxConcurrent = 4;

export class Finder {
  readonly #node: Searched;
  /** Asks the thread that reads a copy of the state from the log (past-thread.ts), so that the search delays no turn. */
  readonly #askPastThread: (question: StoredQuestion) => Promise<string>;
  #running = 0;

  constructor(node: Searched, askPastThread: (question: StoredQuestion) => Promise<string>) {
    this.#node = node;
    this.#askPastThread = askPastThread;
  }

  /** Errors: MK_HELD_BACK. */
  async find(word: string): Promise<NodeFindings> {
    if (this.#running >= maxConcurrent)
      throw new MaceKenError("MK_HELD_BACK", "too many searches run already", { remedy: "Try again in a moment." });
    this.#running++;
    try {
      const { kernel } = this.#node;
      const all = new Hits();
      const searches = [this.#stored(word), findWaiting(this.#node, matchingWord(word), waitingTimeoutMs)];
      for (const findings of await Promise.all(searches)) all.addAll(findings);
      return { node: kernel.options.name, peers: takeFirst(peerNames(kernel), maxNodes), ...all };
    } finally {
      this.#running--;
    }
  }

  /** If the thread fails or is late, the hits in the waiting work are still returned. */
  async #stored(word: string): Promise<Findings> {
    const { kernel } = this.#node;
    const outboxes: StoredQuestion["outboxes"][number][] = [];
    await inSlices(kernel.channels.outboxes(), ({ peer, acknowledged, blocks }) => {
      if (blocks.length > 0) outboxes.push({ peer, acknowledged, blocks, reach: kernel.peers.reachOf(peer).state });
    });
    let timer: NodeJS.Timeout | undefined;
    const late = new Promise<never>((_, reject) => {
      const remedy = "Try again: the node keeps its copy of the state for a minute.";
      const error = new MaceKenError("MK_HELD_BACK", `it takes longer than ${storedTimeoutMs / 1000} s`, { remedy });
      timer = setTimeout(() => reject(error), storedTimeoutMs).unref();
    });
    try {
      const asked = this.#askPastThread({ command: "find", word, durable: kernel.durable, outboxes });
      return JSON.parse(await Promise.race([asked, late])) as Findings;
    } catch (error) {
      if (!(error instanceof MaceKenError)) throw error;
      return { hits: [], more: [], gaps: [`The state was not searched: ${error.message}. ${error.remedy}`] };
    } finally {
      clearTimeout(timer);
    }
  }
}
