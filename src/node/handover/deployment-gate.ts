/**
 * A participant's side of a two-phase commit, by which the parts of a node change their version together or not at all.
 * The new process of a part waits three times for its parent (cluster/): before the old process settles its effects,
 * before that process is paused, and before the first write. If it ends at any of these points, the old process continues.
 */
export interface DeploymentGate {
  /** Whether this process may ask the old one to settle its effects (old-line.ts). */
  readonly maySettle: boolean;
  /** Whether this process may pause the old one, and take the log. */
  readonly isOpen: boolean;
  /** How long the first turns of all parts may take together. The old process has to wait that long. */
  readonly firstTurnsMs: number;
  /** Called when the start begins again, which closes the gate. */
  loading(): void;
  /** Called when this process has the state, and has tried its first turn on a copy, which took `rehearsedMs`. */
  loaded(rehearsedMs: number): void;
  /** Called when the effects of the old process have settled, or cannot be asked to. */
  settled(): void;
  /** Called if no process runs the part. This process then locks and loads the data when the gate opens. */
  vacant(): void;
  /**
   * Called when the first turn has run in memory. Resolves when the turn may be written. Errors: MK_TAKE_OVER_FAILED.
   */
  prepared(): Promise<void>;
}

/** How often a process checks whether its gate has opened. */
export const gatePollMs = 10;
