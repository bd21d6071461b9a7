/**
 * The connection for a handover between two machines. The process that asks for the node listens, and its address
 * travels through the database. Both sides prove with mutual TLS that they have the node's key. conversation.ts has the
 * messages.
 */
import { lookup } from "node:dns";
import { once } from "node:events";
import { connect, isIP, type Socket } from "node:net";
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
  await once(server.listen({ port: 0, exclusive: true }), "listening");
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
  const reach = (hosts: readonly string[]): Promise<Socket | undefined> => firstOf(wire, key, hosts, point.port);
  const isHere = processOf(by).host === hostName;
  return (isHere ? await reach(["127.0.0.1"]) : undefined) ?? reach(point.hosts);
}

/** Validates a meeting point, because any client of the database can send anything. */
function meetingPointIn(given: unknown): MeetingPoint | undefined {
  const { port, hosts } = (given ?? {}) as Partial<Record<keyof MeetingPoint, unknown>>;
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

export async function canConnect(at: HostPort): Promise<boolean> {
  const socket = connect({ ...at, signal: AbortSignal.timeout(connectMs) });
  const isConnected = await once(socket, "connect").catch(() => false);
  socket.destroy();
  return isConnected !== false;
}
