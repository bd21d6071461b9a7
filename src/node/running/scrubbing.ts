/** Starts the slow reading of a node's sorted files (watching/scrubber.ts), once the node has any. */
import { clearInterval, setInterval } from "../../base/timers-node.ts";
import { Scrubber } from "../watching/scrubber.ts";
import type { RunningNode } from "./running-node.ts";

/** The first poll comes after this time too, because a start has more urgent things to read. */
const pollMs = 3_000;

/** Returns a function that ends the reading. */
export function scrubSoon(node: RunningNode): () => void {
  const { view } = node.kernel;
  const scrubber = new Scrubber({
    directory: node.directory,
    // After a hand-over, the files belong to another process.
    listed: () => (node.isReady ? (view.state.sorted?.files ?? []) : []),
    damaged: view.keys.damage.findings,
    onNote: node.options.onNote,
  });
  const timer = setInterval(() => {
    if (view.state.sorted === undefined) return;
    clearInterval(timer);
    scrubber.run().catch((error: unknown) => node.driver.fail(error));
  }, pollMs).unref();
  return () => {
    clearInterval(timer);
    scrubber.stop();
  };
}
