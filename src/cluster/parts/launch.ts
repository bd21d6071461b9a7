/**
 * Everything that is needed to run one version of a node. JSON can represent all of it, so a parent can give it to its
 * children, and to another parent.
 */
import type { DevAccess } from "../../node/http/admin-access.ts";
import type { GivenNodeOptions } from "../../node/running/node-options.ts";
import type { ChildRuntime } from "../process/child.ts";

/** The command line has already converted the units of these options. */
type NumericOption =
  | "httpKeepAliveMs"
  | "maxTurnMs"
  | "waitForDirectoryMs"
  | "effectGraceMs"
  | "outboxQuotaBytes"
  | "awakeMemoryBytes"
  | "answersQuotaBytes"
  | "historyQuotaBytes"
  | "maxMessageBytes";

/** The options of `maceken run` that `startNode` has too. */
export type RunOptions = Pick<
  GivenNodeOptions<unknown>,
  | "name"
  | "data"
  | "log"
  | "archive"
  | "keepArchive"
  | "startEmpty"
  | "listen"
  | "peers"
  | "accept"
  | "http"
  | "admin"
  | "audit"
  | "keepAnswers"
  | "takeOver"
  | "takeBack"
  | "takeBackFrom"
  | "repeatUpgrade"
  | "standbyReads"
  | "drainFrames"
  | "insecurePlaintext"
  | "durable"
> & { readonly [name in NumericOption]?: number | undefined } & { readonly dev?: DevAccess | undefined };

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
