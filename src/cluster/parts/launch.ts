/**
 * Everything that is needed to run one version of a node. JSON can represent all of it, so a parent can give it to its
 * children, and to another parent.
 */
import type { DevAccess } from "../../node/http/admin-access.ts";
import type { NodeOptions } from "../../node/running/node-options.ts";
import type { ChildRuntime } from "../process/child.ts";

/** The options that the flags of `maceken run` give. Processes of 0.9.0 send and read them too, so two have its names. */
export interface RunOptions extends Omit<NodeOptions<unknown>, "app" | "part" | "parts" | "drainCalls"> {
  /** The command line has already converted the units. */
  readonly maxTurnMs?: number | undefined;
  readonly effectGraceMs?: number | undefined;
  readonly waitForDirectoryMs?: number | undefined;
  /** The option `drainCalls`. */
  readonly drainFrames?: boolean | undefined;
  /** Whether `takeBackFrom` counts for this start. */
  readonly takeBack?: boolean | undefined;
  readonly dev?: DevAccess | undefined;
}

export interface RunSettings {
  /** The app's module, as the operator has named it. */
  readonly file: string;
  /** Whether notes and errors are printed as JSON. */
  readonly json: boolean;
  readonly options: RunOptions;
}

export interface Launch extends RunSettings {
  /** The path of the module with which a child starts. */
  readonly entry: string;
  readonly hasSpare: boolean;
  /** The version of the app, once a process has loaded it. A child refuses any other. */
  readonly version?: number | undefined;
  /** Set if the launch comes from another parent. */
  readonly runtime?: ChildRuntime | undefined;
}
