/** What the parent of `maceken run --spare` gives its two children: the node, and the spare that follows its log. */
import type { SpareSwitch } from "../../driver/ports.ts";
import type { SpareFigures } from "../../observe/state/metrics.ts";

/** The spare process, as the node sees it. */
export interface SpareLink extends SpareSwitch {
  /** Undefined while no spare is ready. */
  readonly figures: SpareFigures | undefined;
}

/** The parent, as the spare process sees it. */
export interface SpareRole {
  /** Whether the node's process has ended, and this one is to replace it. */
  readonly isPromoted: boolean;
  /** Resolves after this time, or at the promotion. */
  pause(ms: number): Promise<void>;
  /** Called whenever this process has read the whole log as it was at this time, in ms since 1970. */
  caughtUp(atMs: number): void;
}
