/**
 * Binds a server to all addresses of a host name. `localhost`, for example, has an IPv4 and an IPv6 address, and each
 * client chooses one of them. The caller creates the servers.
 */
import { isIP } from "node:net";
import { MaceKenError } from "../base/error.ts";
import { delay } from "../base/timers-node.ts";
import type { HostPort } from "./transport.ts";
import { showHostPort } from "./addresses.ts";

/** Errors for an address that this machine does not have, such as `::1` without IPv6. */
const notHere: ReadonlySet<string> = new Set(["EADDRNOTAVAIL", "EAFNOSUPPORT"]);

/**
 * A bind is retried for a moment. The system frees the sockets of a killed process one after another, so the
 * directory's lock may be free before the port is.
 */
const maxTries = 100;
const betweenTriesMs = 10;

export interface Listening {
  readonly port: number;
  /** Errors for further addresses of the name that could not be bound, usually because another process has them. */
  readonly refused: readonly MaceKenError[];
}

/**
 * Calls `bind` for each address of the host, always with the port that the first one got. `bind` resolves with the port
 * it bound, or rejects with the system's error. Errors: MK_ADDRESS_IN_USE, MK_LISTEN_FAILED.
 */
export async function listenAtAll(
  { host, port }: HostPort,
  bind: (address: HostPort) => Promise<number>,
): Promise<Listening> {
  const addresses = isIP(host) === 0 ? await addressesOf({ host, port }) : [host];
  const refused: MaceKenError[] = [];
  let bound: number | undefined;
  let absent: MaceKenError | undefined;
  for (const address of addresses) {
    const at = { host: address, port: bound ?? port };
    try {
      bound = await retryWhileInUse(() => bind(at));
    } catch (error) {
      const failure = listenError(error as Error, at);
      if (notHere.has((error as NodeJS.ErrnoException).code ?? "")) absent = failure;
      else if (bound === undefined) throw failure;
      else refused.push(failure);
    }
  }
  if (bound === undefined) throw absent ?? listenError(new Error("the name has no address"), { host, port });
  return { port: bound, refused };
}

async function retryWhileInUse<T>(bind: () => Promise<T>): Promise<T> {
  for (let tries = 1; ; tries++) {
    try {
      return await bind();
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== "EADDRINUSE" || tries === maxTries) throw error;
    }
    await delay(betweenTriesMs);
  }
}

function addressesOf({ host, port }: HostPort): Promise<string[]> {
  return new Promise((resolve, reject) =>
    process.getBuiltinModule("node:dns").lookup(host, { all: true }, (error, found) => {
      if (error === null) resolve([...new Set(found.map(({ address }) => address))]);
      else reject(listenError(error, { host, port }));
    }),
  );
}

function listenError(error: Error & { readonly code?: string | undefined }, { host, port }: HostPort): MaceKenError {
  const where = showHostPort({ host, port });
  const more = { cause: error, details: { host, port } };
  return error.code === "EADDRINUSE"
    ? new MaceKenError("MK_ADDRESS_IN_USE", `${where} is in use`, more)
    : new MaceKenError("MK_LISTEN_FAILED", `cannot listen on ${where}: ${error.message}`, more);
}

/** The warning for an error in `refused`: the node listens at some addresses of a name, but not at this one. */
export function refusedAddressNote(error: MaceKenError): { level: "warn"; code: string; message: string } {
  const message = `${error.message}: whoever chooses this address of the name does not reach this node`;
  return { level: "warn", code: error.code, message };
}
