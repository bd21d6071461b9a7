/**
 * Asks nodes to search for a word, each at its own dashboard: for `maceken find`, and for the dashboard's page, so it runs in a browser
 * too. Addresses and tokens come from the operator. A node's answer only adds names of peers, and is not trusted.
 */
import { isName } from "../../base/address.ts";
import type { Findings, Hit, HitKind } from "../../observe/state/hits.ts";

/** What a node answers at POST /find. */
export interface NodeFindings extends Findings {
  readonly node: string;
  readonly peers: readonly string[];
}

export interface NodeDashboard {
  readonly node: string;
  /** A URL without a slash at its end. */
  readonly address: string;
  readonly token?: string;
}

export type SearchFailure = "no address" | "unreachable" | "refused" | "other node" | "older version" | "failed";

export interface NodeResult extends NodeFindings {
  readonly address: string | null;
  /** "partly" means that some data were not searched; `gaps` says which. */
  readonly status: "searched" | "partly" | SearchFailure;
  /** Both are absent if the node was searched. */
  readonly problem?: string;
  readonly remedy?: string;
}

/** In the order in which they are shown. */
export const hitTitles: Readonly<Record<HitKind, string>> = {
  state: "state",
  call: "call",
  reply: "callback",
  deferred: "deferred",
  timer: "timer",
  effect: "effect",
  message: "message",
  dead: "dead letter",
  turn: "turn",
};

/** `dead letter 17`, or in a node with parts `dead letter 3/17`. */
export function hitTitle(hit: Hit): string {
  const { kind, part } = hit;
  const id = hit.id ?? hit.callId;
  return id === undefined ? hitTitles[kind] : `${hitTitles[kind]} ${part === undefined ? "" : `${part}/`}${id}`;
}

export const maxNodes = 1_000;
export const defaultFindMs = 15_000;
/** The limit for all answers of one node together. */
const maxBytes = 4 * 1024 * 1024;

/** `host:9090` or a URL as `NodeDashboard` has it; undefined if it is neither. A bare word may be a token in the wrong place. */
export function dashboardAddress(text: string): string | undefined {
  const address = /^https?:\/\//i.test(text) ? text : /^[^/]+:\d+(\/|$)/.test(text) ? `http://${text}` : "";
  if (!URL.canParse(address)) return undefined;
  const { origin, pathname, username, password } = new URL(address);
  return username === "" && password === "" ? origin + pathname.replace(/\/+$/, "") : undefined;
}

/** Why a node was not searched. */
export class NotSearched extends Error {
  readonly status: SearchFailure;
  readonly remedy: string;

  constructor(status: SearchFailure, problem: string, remedy: string) {
    super(problem);
    this.status = status;
    this.remedy = remedy;
  }
}

interface DashboardReply {
  readonly status: number;
  /** Empty if the body is no JSON object. */
  readonly json: Readonly<Record<string, unknown>>;
}

/** The requests to one node, which share its limits of time and bytes. */
export class DashboardLine {
  readonly dashboard: NodeDashboard;
  readonly signal: AbortSignal;
  readonly #timeoutMs: number;
  #bytesLeft = maxBytes;

  constructor(dashboard: NodeDashboard, timeoutMs: number) {
    this.dashboard = dashboard;
    this.#timeoutMs = timeoutMs;
    this.signal = AbortSignal.timeout(timeoutMs);
  }

  /** `tokenName` is for the remedy if the token is refused. Errors: NotSearched. */
  async ask(route: string, question: object, tokenName = "MACEKEN_ADMIN_TOKEN"): Promise<object> {
    const { node, token } = this.dashboard;
    const path = `${route}?node=${node}`;
    // Forwarded ports are easily mixed up. A node that is not meant says so, before it has seen the token.
    let reply = await this.#send(path, question);
    const isLocked = reply.status === 401 || reply.status === 403;
    if (isLocked && token !== undefined) reply = await this.#send(path, question, token);
    if (reply.status !== 200) throw this.#refusal(reply, tokenName);
    return reply.json;
  }

  async #send(path: string, question: object, bearer?: string): Promise<DashboardReply> {
    const { address, token } = this.dashboard;
    try {
      const response = await fetch(address + path, {
        method: "POST",
        body: JSON.stringify(question),
        headers: { "content-type": "application/json", ...(bearer && { authorization: `Bearer ${bearer}` }) },
        // The token stays at the address that the operator gave.
        redirect: "manual",
        signal: this.signal,
      });
      const text = await this.#read(response);
      return { status: response.status, json: objectIn(text, token) };
    } catch (error) {
      if (error instanceof NotSearched) throw error;
      const { code, message } = ((error as Error).cause ?? {}) as { code?: string; message?: string };
      const why = code ?? message;
      const [problem, remedy] = this.signal.aborted
        ? [
            `no answer within ${this.#timeoutMs / 1000} s`,
            "Check its machine and the network, and whether a handler keeps it busy.",
          ]
        : [
            `no connection${why === undefined ? "" : ` (${why})`}`,
            "Start the node if it does not run, or check the address: it is that of --admin.",
          ];
      throw new NotSearched("unreachable", problem, remedy);
    }
  }

  async #read({ body }: Response): Promise<string> {
    const reader = body?.getReader();
    const decoder = new TextDecoder();
    let text = "";
    for (let piece = await reader?.read(); piece?.done === false; piece = await reader!.read()) {
      const bytes = piece.value as Uint8Array;
      this.#bytesLeft -= bytes.length;
      if (this.#bytesLeft < 0) {
        await reader!.cancel();
        throw new NotSearched("failed", `it answers with more than ${maxBytes / 1024 / 1024} MiB`, checkAddress);
      }
      text += decoder.decode(bytes, { stream: true });
    }
    return text;
  }

  /** What an answer other than 200 means. */
  #refusal({ status, json: { code, message, remedy } }: DashboardReply, tokenName: string): NotSearched {
    const isOfNode = typeof code === "string" && typeof message === "string" && typeof remedy === "string";
    const isLocked = isOfNode ? message === "the dashboard needs its token" : status === 401 || status === 403;
    if (isLocked)
      return new NotSearched(
        "refused",
        this.dashboard.token === undefined ? "it needs its token" : "it refuses the token",
        `Give the token that this node has as ${tokenName}.`,
      );
    if (status === 421)
      return new NotSearched("other node", "another node has this address, and was not given the token", checkAddress);
    if (isOfNode && status === 404)
      return new NotSearched(
        "older version",
        "it runs a release of MaceKen before 0.9.0, or this is not its dashboard",
        "Update the node, or check the address: it is that of --admin.",
      );
    if (isOfNode)
      return new NotSearched(status === 401 ? "refused" : "failed", message.slice(0, 500), remedy.slice(0, 500));
    if (status >= 502 && status <= 504)
      return new NotSearched(
        "unreachable",
        `a proxy answers with status ${status}`,
        "Start the node if it does not run.",
      );
    // Browsers hide the status of a redirection.
    const how = status < 400 ? "a redirection, which is not followed" : `status ${status}`;
    return new NotSearched("failed", `no dashboard is there: the answer is ${how}`, checkAddress);
  }
}

const checkAddress = "Check the address: it is that of --admin.";

export function notFromNode(): NotSearched {
  return new NotSearched("failed", "the answer is not that of a node", checkAddress);
}

/** The server at the address may echo the token, which must not be shown. */
function objectIn(text: string, token: string | undefined): DashboardReply["json"] {
  const hidden = (_: string, value: unknown): unknown =>
    typeof value === "string" && token !== undefined ? value.replaceAll(token, "(token)") : value;
  try {
    return Object(JSON.parse(text, hidden)) as DashboardReply["json"];
  } catch {
    return {};
  }
}

/** Asks one node, and always has a result. */
export async function findAt(line: DashboardLine, word: string): Promise<NodeResult> {
  const { node, address } = line.dashboard;
  try {
    const findings = await line.ask("/find", { word });
    if (!isFindings(findings)) throw notFromNode();
    const { peers, more, gaps, sleepers } = findings;
    const hits = Object.keys(hitTitles).flatMap((kind) => findings.hits.filter((hit) => hit.kind === kind));
    const status = gaps.length === 0 ? "searched" : "partly";
    return { node, address, status, hits, more, gaps, peers, ...(sleepers?.continues === true && { sleepers }) };
  } catch (error) {
    if (!(error instanceof NotSearched)) throw error;
    return notSearched(node, address, error);
  }
}

export function notSearched(
  node: string,
  address: string | null,
  { status, message, remedy }: NotSearched,
): NodeResult {
  return { node, address, status, problem: message, remedy, hits: [], more: [], gaps: [], peers: [] };
}

/** The peers of these nodes that are not among them. */
export function unlistedPeers(results: readonly NodeResult[]): string[] {
  const listed = new Set(results.map(({ node }) => node));
  return [...new Set(results.flatMap(({ peers }) => peers))].filter((name) => !listed.has(name)).sort();
}

function isFindings(given: object): given is NodeFindings {
  const isText = (value: unknown): boolean => typeof value === "string";
  const isKind = (value: unknown): boolean => typeof value === "string" && Object.hasOwn(hitTitles, value);
  const isList = (list: unknown, fits: (item: never) => boolean, max = 500): boolean =>
    Array.isArray(list) && list.length <= max && (list as never[]).every(fits);
  const isHit = (hit: Partial<Hit> | null): boolean =>
    isKind(hit?.kind) &&
    isText(hit!.what) &&
    isText(hit!.callId ?? "") &&
    isList(hit!.about, isText) &&
    [hit!.id ?? 0, hit!.part ?? 0].every(Number.isInteger);
  const { hits, more, gaps, peers } = given as Partial<NodeFindings>;
  return (
    isList(hits, isHit) &&
    isList(more, isKind) &&
    isList(gaps, isText) &&
    isList(peers, (name: string) => isText(name) && isName(name), maxNodes)
  );
}
