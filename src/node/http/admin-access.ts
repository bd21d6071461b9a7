/**
 * Access control for the dashboard. A client with the token may see and do everything; without a token, any client on
 * this machine may. A proxy on this machine may not, nor may pages of other sites, even with DNS rebinding. The pages of
 * other nodes' dashboards may only search and read histories. A client with the support token may only read histories.
 */
import type { IncomingHttpHeaders } from "node:http";
import { MaceKenError } from "../../base/error.ts";
import type { HostPort } from "../../transport/transport.ts";
import { isLoopback } from "../../base/loopback.ts";
import { tokenProblem } from "./admin-token.ts";

/** "open": the node checks nobody, as behind the program's own login. "local": the port is on loopback. "closed": a token is needed, and there is none. */
export type AdminAccess = "open" | "local" | "closed" | TokenAccess | DevAccess;

interface TokenAccess {
  readonly token: string;
  readonly supportToken?: string;
}

/** The headers that proxies add to a request. */
const proxyHeader = /^(?:forwarded|via|x-forwarded-.*|x-real-ip|(?:x|true)-client-ip|cf-connecting-ip|x-envoy-.*)$/;

/** The routes that answer questions. "/ask" takes every command, and each of the others takes only one. */
export type QuestionRoute = "/ask" | "/find" | "/history";

/** As "local", for a node of `maceken dev`, which knows the addresses of the dashboards of all its nodes, by name. */
export interface DevAccess {
  readonly dashboards: Readonly<Record<string, string>>;
}

export function isDev(access: AdminAccess | undefined): access is DevAccess {
  return typeof access === "object" && "dashboards" in access;
}

/**
 * Whether the page that asks may use /find and /history, although it is not the node's own. With a token any page may
 * try: a browser never sends the token by itself, so the page must have been given it.
 */
export function allowsOrigin({ origin }: IncomingHttpHeaders, access: AdminAccess): boolean {
  if (origin === undefined || typeof access !== "object") return false;
  return !isDev(access) || Object.values(access.dashboards).includes(origin.replace("//localhost:", "//127.0.0.1:"));
}

/** Errors: MK_USAGE for a token that is easily guessed, and for a support token that would restrict nobody. */
export function accessOn({ host }: HostPort, admin: string | undefined, support?: string): AdminAccess {
  const token = admin === undefined ? undefined : checkedToken(admin, "the token for the dashboard");
  if (support === undefined) return token !== undefined ? { token } : isLoopback(host) ? "local" : "closed";
  const supportToken = checkedToken(support, "the support token");
  if (token !== undefined && token !== supportToken) return { token, supportToken };
  throw new MaceKenError("MK_USAGE", "the support token needs an admin token beside it, which differs from it", {
    remedy: "Set MACEKEN_ADMIN_TOKEN (`adminToken`) to another value than MACEKEN_SUPPORT_TOKEN (`supportToken`).",
  });
}

/** For a mounted dashboard and for /metrics. Undefined if no token is set. An unusable token opens nothing, but does not prevent the start. */
export function accessWithoutPort(admin: string | undefined, support: string | undefined): AdminAccess | undefined {
  if (admin === undefined && support === undefined) return undefined;
  try {
    return accessOn({ host: "", port: 0 }, admin, support);
  } catch {
    return "closed";
  }
}

/** Whitespace around the token is ignored. */
function checkedToken(given: string, what: string): string {
  const token = String(given).trim();
  const problem = tokenProblem(token);
  if (problem === undefined) return token;
  throw new MaceKenError("MK_USAGE", `${what} ${problem}`, { remedy: "Make one with `openssl rand -hex 16`." });
}

/**
 * Returns the reason why a request of the dashboard is refused; undefined if it is allowed. Only a client with the
 * support token is told `nodeName`, for the heading of its page.
 */
export function refusalOf(
  headers: IncomingHttpHeaders,
  access: AdminAccess,
  route: QuestionRoute = "/ask",
  nodeName = "",
): MaceKenError | undefined {
  if (isFromElsewhere(headers) && !(route !== "/ask" && allowsOrigin(headers, access)))
    return refused("a page of another site may not use the dashboard", "Open the dashboard itself.");
  if (access === "open") return undefined;
  if (access === "closed")
    return refused(
      "other machines may reach this page, so it needs a token, and the node has none that is valid",
      "Start the node with a MACEKEN_ADMIN_TOKEN of at least 16 characters, or with --admin on loopback, and use `ssh -L`.",
    );
  if (access === "local" || isDev(access)) {
    // DNS rebinding: another site can point its own name at this machine, but the browser then still sends that name as
    // Host.
    const isProxied = Object.keys(headers).some((name) => proxyHeader.test(name));
    if (isLoopback(hostIn(headers.host)) && !isProxied) return undefined;
    const stranger = isProxied ? "a request through a proxy" : hostIn(headers.host) || "a request without Host";
    return refused(
      `without a token the dashboard is only for this machine, and not for ${stranger}`,
      "Open it at http://localhost, or start the node with MACEKEN_ADMIN_TOKEN in its environment.",
    );
  }
  const { authorization = "" } = headers;
  if (isSame(authorization, `Bearer ${access.token}`)) return undefined;
  if (access.supportToken !== undefined && isSame(authorization, `Bearer ${access.supportToken}`)) {
    if (route === "/history") return undefined;
    return new MaceKenError("MK_UNAUTHENTICATED", "the support token opens only histories", {
      remedy: "Use the token that the node has as MACEKEN_ADMIN_TOKEN.",
      details: { supportOf: nodeName },
    });
  }
  const orSupport = access.supportToken === undefined ? "" : " Its support token opens the histories.";
  return refused("the dashboard needs its token", `It is what the node has as MACEKEN_ADMIN_TOKEN.${orSupport}`);
}

/** Browsers send the origin of a request, and pages cannot forge it. Other programs send none. */
export function isFromElsewhere(headers: IncomingHttpHeaders): boolean {
  const site = headers["sec-fetch-site"];
  if (site !== undefined) return site !== "same-origin";
  const { origin, host } = headers;
  return origin !== undefined && (!URL.canParse(origin) || new URL(origin).host !== host);
}

function hostIn(header = ""): string {
  return header
    .replace(/:\d+$/, "")
    .replace(/^\[(.*)\]$/, "$1")
    .toLowerCase();
}

/** Compares in constant time. */
function isSame(given: string, expected: string): boolean {
  const { createHash, timingSafeEqual } = process.getBuiltinModule("node:crypto");
  const digest = (text: string): Buffer => createHash("sha256").update(text).digest();
  return timingSafeEqual(digest(given), digest(expected));
}

function refused(message: string, remedy: string): MaceKenError {
  return new MaceKenError("MK_UNAUTHENTICATED", message, { remedy });
}
