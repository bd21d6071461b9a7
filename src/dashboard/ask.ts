/** The page's HTTP client, which sends commands to the node. */
import type { DashboardRequest } from "../node/operators/dashboard-data.ts";
import type { RedoChoice } from "../node/operators/redo-command.ts";
import type { WorkFilter } from "../observe/state/work-filter.ts";
import { tokenAt } from "./tokens.ts";

/** The commands of the command line that the page uses (node/operators/command-table.ts). */
export type Command =
  | {
      readonly command: "inspect";
      readonly path: string;
      readonly service: string | undefined;
      readonly depth: number;
      readonly items: number;
      readonly skip: number;
      readonly pending: false;
      readonly turn?: number;
      /** Overrides the part that the view shows. */
      readonly part?: number;
    }
  | {
      readonly command: "dead ls" | "frames ls" | "deferred ls" | "timers ls" | "effects ls";
      readonly after?: number;
      readonly afterKey?: string;
      readonly filter?: WorkFilter | undefined;
    }
  | { readonly command: "effects pause" | "effects resume"; readonly names: readonly string[] }
  | { readonly command: "dead retry" | "dead drop" | "effects retry" | "effects drop"; readonly ids: readonly number[] }
  | { readonly command: "history"; readonly key: string; readonly before: string | undefined }
  | { readonly command: "path check"; readonly path: string }
  | { readonly command: "backlog" }
  | { readonly command: "frames cancel"; readonly id: number | string }
  | ({ readonly command: "calls redo" } & RedoChoice)
  | { readonly command: "peers forget"; readonly peer: string };

export type Question = DashboardRequest | Command;

interface ErrorBody {
  readonly code: string;
  readonly message: string;
  readonly remedy?: string;
  readonly details?: { readonly standby?: string; readonly supportOf?: string } | null;
}

/** An error that the node has returned. */
export class AnsweredError extends Error {
  readonly code: string;
  readonly remedy: string;
  /** The name of the node, if the answer only says that this process is a healthy standby of it. */
  readonly standby: string | undefined;
  /** The name of the node, if the token is its support token, which opens only histories. */
  readonly supportOf: string | undefined;

  constructor({ code, message, remedy, details }: ErrorBody) {
    super(message);
    this.code = code;
    this.remedy = remedy ?? "";
    this.standby = details?.standby;
    this.supportOf = details?.supportOf;
  }
}

/** The page may be mounted below any path, with or without a slash at its end. */
const address = location.origin + location.pathname.replace(/\/$/, "");

/** The address and token of the node that serves this page. */
export function ownDashboard(): { readonly address: string; readonly token?: string } {
  const token = tokenAt(address);
  return { address, ...(token !== undefined && { token }) };
}

/** In a node with parts: the part that the current view shows. All requests are sent to it. */
export const viewed: { part: number | undefined } = { part: undefined };

/** With null as `part`, the link names no part. */
export function linkToView(
  view: string,
  query: Readonly<Record<string, string>> = {},
  part: number | null | undefined = viewed.part,
): string {
  const text = String(
    new URLSearchParams({ ...query, ...(part === undefined || part === null ? {} : { part: String(part) }) }),
  );
  return text === "" ? `#${view}` : `#${view}?${text}`;
}

/** Errors: AnsweredError, or TypeError if the node cannot be reached. */
export async function askNode<T>(question: Question): Promise<T> {
  const token = tokenAt(address);
  const route = question.command === "history" ? "/history?own" : "/ask";
  const response = await fetch(address + route, {
    method: "POST",
    headers: {
      "content-type": "application/json",
      ...(token === undefined ? {} : { authorization: `Bearer ${token}` }),
    },
    body: JSON.stringify({ part: viewed.part, ...question }),
  });
  const answer = (await response.json().catch(() => undefined)) as unknown;
  if (response.ok && answer !== undefined) return answer as T;
  throw new AnsweredError(
    (answer as ErrorBody | undefined) ?? {
      code: "",
      message: `the answer has status ${response.status} and is not from a node`,
    },
  );
}
