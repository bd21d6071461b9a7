/** Finds out whether a TCP port is free, on systems that differ in what they let a process bind. */
import { connect, createServer } from "node:net";
import { setImmediate } from "../base/timers-node.ts";

/** Windows may take seconds to refuse a connection, but accepts one at once. */
const probeTimeoutMs = 200;

/** Whether a server can have the port on `localhost`, with both versions of IP, and would take no other server's requests. */
export async function isFreeOnLoopback(port: number): Promise<boolean> {
  // macOS and Windows let a process bind one address while another has the port for all addresses.
  for (const host of ["127.0.0.1", "::1"])
    if (!(await canBind(port, host)) || (await accepts(port, host))) return false;
  return true;
}

/** Also true if this machine does not have the address `host`. False for a port that the system reserves. */
function canBind(port: number, host: string): Promise<boolean> {
  const server = createServer();
  return new Promise((resolve) => {
    server.once("error", (error: NodeJS.ErrnoException) =>
      resolve(error.code !== "EADDRINUSE" && error.code !== "EACCES"),
    );
    server.listen(port, host, () => server.close(() => resolve(true)));
  });
}

function accepts(port: number, host: string): Promise<boolean> {
  const socket = connect({ port, host, timeout: probeTimeoutMs });
  return new Promise<boolean>((resolve) => {
    socket.once("connect", () => resolve(true));
    socket.once("error", () => resolve(false));
    // After a stall of the process, timers run before the event of a connection that was accepted in time.
    socket.once("timeout", () => setImmediate(() => resolve(false)));
  }).finally(() => socket.destroy());
}
