/** What the parent of `maceken run --parts` and its children say to each other. Both are of one version of this package. */
import { MaceKenError } from "../../base/error.ts";
import type { ErrorCode } from "../../base/error-codes.ts";
import type { HttpAddresses, HttpPort } from "../../node/server/node-http.ts";
import type { HostPort } from "../../transport/transport.ts";
import type { CommandInput } from "../command/command.ts";

/** The variable of the environment in which a child finds its order, as JSON. */
export const orderVariable = "MACEKEN_PART_ORDER";

export interface RunOrder {
  readonly do: "run";
  /** Of `maceken run`. */
  readonly input: CommandInput;
  readonly hidden: object;
  readonly index: number;
  readonly count: number;
  /** Where the parent listens. */
  readonly addresses: HttpAddresses;
  /** Try the app on the data of all parts first, unless it has this version. */
  readonly trial?: { readonly directories: readonly string[]; readonly unlessVersion: number | undefined };
}

/** Load the app, and try its first turn on the data in these directories. */
export interface TrialOrder {
  readonly do: "try";
  readonly input: CommandInput;
  readonly directories: readonly string[];
}

/** Load the app, and wait for a RunOrder. */
export interface SpareOrder {
  readonly do: "wait";
  readonly input: CommandInput;
}

export type Order = RunOrder | TrialOrder | SpareOrder;

export interface TriedApp {
  readonly version: number;
  /** Of the data in each directory that has some. */
  readonly fromVersions: readonly number[];
}

export interface ReadyPart {
  readonly key: string;
  readonly turn: number;
  readonly isNew: boolean;
  /** Of the app. */
  readonly version: number;
  readonly address: { readonly listen?: HostPort; readonly http?: HostPort; readonly admin?: HostPort };
  /** For `maceken dev`. */
  readonly description: object | undefined;
}

export type ToChild =
  /** With its handle; without one it asks whether the connection has arrived. */
  | { readonly say: "connection"; readonly id: number; readonly port: HttpPort; readonly isContinued: boolean }
  /** The parent has the connection that was returned. */
  | { readonly say: "received" }
  /** The whole node stops: answer the requests that have come, and accept no more. */
  | { readonly say: "close" }
  /** To a spare process. */
  | { readonly say: "run"; readonly order: RunOrder }
  | { readonly say: "stop" };

export type FromChild =
  | { readonly say: "following"; readonly isClose: boolean }
  | { readonly say: "ready"; readonly part: ReadyPart }
  | { readonly say: "refused"; readonly error: ChildRefusal }
  | ({ readonly say: "tried" } & TriedApp)
  | { readonly say: "taken"; readonly id: number; readonly isTaken: boolean }
  /** With the handle of a connection on which no request is under way. */
  | { readonly say: "returned"; readonly port: HttpPort }
  | { readonly say: "moved"; readonly forwards: boolean }
  /** "signalled": somebody has asked the child to stop, and perhaps the parent too. */
  | { readonly say: "signalled" | "closed" | "drained" | "waiting" };

/** The error with which a start has ended. The parent prints it, so that a mistake is printed once. */
export interface ChildRefusal {
  readonly code: string;
  readonly message: string;
  readonly remedy: string;
  readonly details: unknown;
  /** Of its cause, in the program. */
  readonly stack: string | undefined;
}

export function refusalOfError({ code, message, remedy, details, cause }: MaceKenError): ChildRefusal {
  return { code, message, remedy, details, stack: cause instanceof Error ? cause.stack : undefined };
}

/** `index`: of the part, if the message is to name it. */
export function errorOfRefusal({ code, message, remedy, details, stack }: ChildRefusal, index?: number): MaceKenError {
  const cause = stack === undefined ? undefined : Object.assign(new Error(), { stack });
  const text = index === undefined ? message : `part ${index}: ${message}`;
  return new MaceKenError(code as ErrorCode, text, { remedy, details, cause });
}
