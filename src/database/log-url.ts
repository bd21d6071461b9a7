/**
 * Parses the URL of a log in PostgreSQL, as given to --log. It may name several servers, of which one is the primary:
 * `postgres://db1,db2:5433/app`. As in libpq, so may `host` and `port` among its parameters, or PGHOST and PGPORT. The
 * parameter `copies` is MaceKen's own; most others are for the package `pg`.
 */
import { isIPv6 } from "node:net";
import { MaceKenError } from "../base/error.ts";
import { nodePorts } from "./node-ports.ts";
import type { DatabasePorts } from "./ports.ts";

export interface LogUrl {
  /** For each server a URL that `pg` understands. */
  readonly servers: readonly string[];
  /** Whether a commit counts only if the primary waits for a replica. `copies=1` switches this off. */
  readonly needsReplica: boolean;
  /** The URL without user and password, for messages. */
  readonly shown: string;
  /** How this process reaches the database. */
  readonly ports: DatabasePorts;
}

const form = /^(postgres(?:ql)?:\/\/)((?:[^@/?]*@)?)([^/?]*)(\/[^?]*)?(?:\?(.*))?$/;

/**
 * These parameters are dropped, because `pg` would overrule settings that a session relies on. An owner finds its lost
 * connections by their `application_name`.
 */
const ignored = ["application_name", "binary", "query_timeout", "statement_timeout", "replication"];

/** Errors: MK_USAGE. */
export function parseLogUrl(text: string, ports = nodePorts): LogUrl {
  const [, scheme, user, hosts, givenPath = "", query = ""] = form.exec(String(text).trim()) ?? [];
  const path = givenPath.replace(/(?<=[^/])\/+$/, "");
  if (scheme === undefined || hosts === undefined) throw notUrl("--log is not a URL such as postgres://db1,db2/app");
  const parameters = new URLSearchParams(query);
  const copies = parameters.get("copies");
  if (copies !== null && copies !== "1") throw notUrl(`--log has copies=${copies}; only copies=1 has a meaning`);
  const listed = listedHosts(hosts, parameters);
  for (const name of ["copies", ...ignored, ...(listed === undefined ? [] : ["host", "port"])]) parameters.delete(name);
  const rest = parameters.size === 0 ? path : `${path}?${parameters}`;
  const servers = (listed ?? hosts.split(",")).map((host) => `${scheme}${user}${host}${rest}`);
  if (
    !servers.every((server) => URL.canParse(server.replace(/^postgres(?:ql)?:\/\/([^@/]*@)?(?=\/|$)/, "$&localhost")))
  )
    throw notUrl("--log names a server or a port that cannot be");
  return { servers, needsReplica: copies === null, shown: `${scheme}${listed ?? hosts}${path}`, ports };
}

/**
 * Returns each server as `host:port` if a parameter or a variable lists several, because `pg` would take the list for
 * one host.
 */
function listedHosts(inFront: string, parameters: URLSearchParams): string[] | undefined {
  const { PGHOST = "", PGPORT = "" } = process.env;
  const front = inFront.split(",").map((each) => /^(.*?)(?::(\d*))?$/s.exec(each)!);
  const hostList = parameters.get("host") || (front[0]![1] === "" ? PGHOST : "");
  const portList = parameters.get("port") || (front.every(([, , port]) => !port) ? PGPORT : "");
  if (!`${hostList}${portList}`.includes(",")) return undefined;
  const inUrl = (host: string): string => (isIPv6(host) ? `[${host}]` : encodeURIComponent(host));
  const hosts = hostList === "" ? front.map(([, host]) => host!) : hostList.split(",").map(inUrl);
  const ports = portList === "" ? front.map(([, , port]) => port ?? "") : portList.split(",");
  if (ports.length !== 1 && ports.length !== hosts.length)
    throw notUrl(`--log names ${ports.length} ports, but not as many hosts`);
  if (!ports.every((port) => /^\d*$/.test(port))) throw notUrl("--log names a port that is not a number");
  return hosts.map((host, at) => `${host || "localhost"}:${ports[at] ?? ports[0]}`.replace(/:$/, ""));
}

/** The error never shows the URL itself, which may contain a password. */
function notUrl(what: string): MaceKenError {
  return new MaceKenError("MK_USAGE", what, {
    remedy:
      "Write postgres://USER@HOST:PORT/DATABASE, with a comma between several hosts. PGPASSWORD can hold the password.",
  });
}
