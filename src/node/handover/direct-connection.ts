/**
 * The connection for a handover between two machines. The process that asks for the node listens, and its address
 * travels through the database. Both sides prove with mutual TLS that they have the node's key. conversation.ts has the
 * messages.
 */
import type { Socket } from "node:net";
import { clearTimeout, setTimeout } from "../../base/timers-node.ts";
import { hostName, processOf } from "../../database/claim.ts";
import { readManifest } from "../../log/disk/data-directory.ts";
import { NodeDisk } from "../../log/disk/disk-node.ts";
import { openIdentity } from "../../transport/identity-node.ts";
import type { Wire } from "../../transport/wire.ts";
import type { HostPort } from "../../transport/transport.ts";
import { maxAddresses, ownAddresses } from "../discovery/own-addresses.ts";

/** The connect timeout. The old process still serves its clients while it waits. */
const connectMs = 3_000;
const maxConnections = 16;

/** The port and the addresses at which the process that asks for the node can be reached. */
export interface MeetingPoint {
  readonly port: number;
  readonly hosts: readonly string[];
}

/** `directory` has the node's files. */
async function wireOf(directory: string): Promise<{ readonly wire: Wire; readonly key: string }> {
  const { meta } = readManifest(new NodeDisk(), directory)!;
  const key = String.fromCharCode(...meta);
  const { tlsWire } = await import("../../transport/tls-wire-node.ts");
  return { wire: tlsWire(await openIdentity(directory, key)), key };
}

export interface DirectServer {
  readonly at: MeetingPoint;
  close(): void;
}

/** `knownAddress` is an address that this machine has. Errors: those of the system if no port can be opened. */
export async function listenDirectly(
  directory: string,
  opened: (socket: Socket) => void,
  knownAddress?: string,
): Promise<DirectServer> {
  const { wire, key } = await wireOf(directory);
  const server = wire.server(
    (socket, proved) => {
      if (proved === key) return opened(socket);
      socket.on("error", () => {});
      socket.destroy();
    },
    () => {},
  );
  server.maxConnections = maxConnections;
  await new Promise<void>((resolve, reject) =>
    server.once("error", reject).listen({ port: 0, exclusive: true }, resolve),
  );
  server.on("error", () => {}).unref();
  const { port } = server.address() as { readonly port: number };
  return { at: { port, hosts: ownAddresses(knownAddress) }, close: () => server.close() };
}

/**
 * Connects to the process `by` at the meeting point `at`. Returns undefined if that fails, or if the process has sent
 * no meeting point.
 */
export async function connectDirectly(directory: string, by: string, at: unknown): Promise<Socket | undefined> {
  const point = meetingPointIn(at);
  if (point === undefined) return undefined;
  const { wire, key } = await wireOf(directory);
  const connect = (hosts: readonly string[]): Promise<Socket | undefined> => firstOf(wire, key, hosts, point.port);
  const isHere = processOf(by).host === hostName;
  return (isHere ? await connect(["127.0.0.1"]) : undefined) ?? connect(point.hosts);
}

/** Validates a meeting point, because any client of the database can send anything. */
function meetingPointIn(given: unknown): MeetingPoint | undefined {
  const { port, hosts } = (given ?? {}) as Partial<Record<keyof MeetingPoint, unknown>>;
  const { isIP } = process.getBuiltinModule("node:net");
  const isValid =
    Number.isInteger(port) &&
    (port as number) > 0 &&
    (port as number) < 2 ** 16 &&
    Array.isArray(hosts) &&
    hosts.length <= maxAddresses &&
    hosts.every((host) => typeof host === "string" && isIP(host) !== 0);
  return isValid ? { port: port as number, hosts: hosts as string[] } : undefined;
}

/** Tries all addresses at once, because an unreachable address may not even refuse the connection. */
function firstOf(wire: Wire, key: string, hosts: readonly string[], port: number): Promise<Socket | undefined> {
  const { lookup } = process.getBuiltinModule("node:dns");
  return new Promise((resolve) => {
    const trying = new Set<Socket>();
    const end = (found?: Socket): void => {
      clearTimeout(timer);
      for (const socket of trying) if (socket !== found) socket.destroy();
      resolve(found);
    };
    const timer = setTimeout(end, connectMs);
    for (const host of hosts) {
      const socket = wire.connect({ host, port, lookup }, (opened, proved) =>
        proved === key ? end(opened) : opened.destroy(),
      );
      trying.add(socket);
      socket.on("error", () => {});
      socket.once("close", () => {
        trying.delete(socket);
        if (trying.size === 0) end();
      });
    }
    if (hosts.length === 0) end();
  });
}

export function canConnect(at: HostPort): Promise<boolean> {
  return new Promise((resolve) => {
    const socket = process.getBuiltinModule("node:net").connect(at);
    const report = (is: boolean): void => {
      resolve(is);
      socket.destroy();
    };
    setTimeout(() => report(false), connectMs).unref();
    socket.once("connect", () => report(true)).on("error", () => report(false));
  });
}
