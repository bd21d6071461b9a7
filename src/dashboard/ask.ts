/** The page's HTTP client, which sends commands to the node. */
import type { ControlRequest } from "../node/operators/command-table.ts";
import type { DashboardRequest } from "../node/operators/dashboard-commands.ts";
import { tokenAt } from "./tokens.ts";

/** `part` overrides the part that the view shows. */
export type Question = (DashboardRequest | ControlRequest) & { readonly part?: number | undefined };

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
export const ownAddress = location.origin + location.pathname.replace(/\/$/, "");

/** In a node with parts: the part that the current view shows. All requests are sent to it. */
export const viewed: { part: number | undefined } = { part: undefined };

export type Query = Readonly<Record<string, string | number | undefined>>;

/** Leaves out the fields that are undefined. With null as `part`, the link names no part. */
export function linkToView(view: string, query: Query = {}, part: number | null | undefined = viewed.part): string {
  const fields = Object.entries({ ...query, part: part ?? undefined }).filter(([, value]) => value !== undefined);
  const text = String(new URLSearchParams(fields as string[][]));
  return text === "" ? `#${view}` : `#${view}?${text}`;
}

/** When the last request that the node has answered was sent. */
export const answered = { sentAtMs: 0 };

/** Errors: AnsweredError, or another error if the node cannot be reached, also behind a proxy. */
export async function askNode<T>(question: Question): Promise<T> {
  const token = tokenAt(ownAddress);
  const sentAtMs = Date.now();
  const response = await fetch(ownAddress + (question.command === "history" ? "/history?own" : "/ask"), {
    method: "POST",
    headers: { "content-type": "application/json", ...(token && { authorization: `Bearer ${token}` }) },
    body: JSON.stringify({ ...question, part: question.part ?? viewed.part }),
  });
  const answer = (await response.json().catch(() => undefined)) as (T & ErrorBody) | undefined;
  if (answer === undefined && response.status >= 500) throw new Error("a proxy cannot reach the node");
  answered.sentAtMs = sentAtMs;
  if (response.ok && answer !== undefined) return answer;
  throw new AnsweredError(
    answer ?? { code: "", message: `the answer has status ${response.status} and is not from a node` },
  );
}
