/** The log messages of a node. Programs write them with `this.turn.log`, and receive them through `onNote`. */

/** A message for people and metrics. Nothing depends on it. */
export interface Note {
  readonly level: "info" | "warn" | "error";
  readonly message: string;
  readonly code?: string;
  /** The service that wrote the note with `this.turn.log`. */
  readonly service?: string;
  readonly fields?: object;
  /** Identifies a likely mistake in the program, of which this note warns. A test system prints one note for each mistake. */
  readonly mistake?: string;
}
