/**
 * One of two processes that do for each message only what a durable node cannot avoid: read it from TLS, write 128 bytes into a filled file,
 * sync, and send it back. Argument: a directory.
 */
import { once } from "node:events";
import { fdatasyncSync, openSync, writeSync } from "node:fs";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { connect, createServer, type TLSSocket } from "node:tls";
import { defaultSliceBytes } from "#maceken/log/writing/turn-log-options.js";
import { openIdentity } from "#maceken/transport/identity-node.js";
import { obey } from "../lib/obey.ts";
import { quantile } from "../lib/statistics.ts";

const directory = process.argv[2]!;
const record = Buffer.alloc(128, 3);
const fileBytes = 8 * 1024 * 1024;
const file = openSync(join(directory, "log"), "w");
// In slices, as a log fills its segments: after one long write, Linux has larger pages, which take longer to sync.
const slice = Buffer.alloc(defaultSliceBytes);
for (let at = 0; at < fileBytes; at += slice.length) writeSync(file, slice);
fdatasyncSync(file);
let written = 0;

function sendBack(socket: TLSSocket, message: Buffer): void {
  writeSync(file, record, 0, record.length, (written++ * record.length) % fileBytes);
  fdatasyncSync(file);
  socket.write(message);
}

const { keyPem, certificatePem } = await openIdentity(directory, undefined);
const server = createServer({ key: keyPem, cert: certificatePem, noDelay: true }, (socket) => {
  socket.on("data", (message: Buffer) => sendBack(socket, message));
  socket.on("error", () => {});
});
await once(server.listen(0, "127.0.0.1"), "listening");

let socket: TLSSocket;

async function connectTo(port: number): Promise<void> {
  socket = connect({ host: "127.0.0.1", port, rejectUnauthorized: false });
  await once(socket, "secureConnect");
  socket.setNoDelay(true).on("error", () => {});
}

/** The median of half a round trip in microseconds. */
function measure(roundTrips: number): Promise<number> {
  const hopsUs: number[] = [];
  let lastAt = performance.now();
  return new Promise((resolve) => {
    socket.removeAllListeners("data").on("data", (message: Buffer) => {
      const at = performance.now();
      hopsUs.push((at - lastAt) * 500);
      lastAt = at;
      if (hopsUs.length < roundTrips) sendBack(socket, message);
      else resolve(quantile(hopsUs, 0.5));
    });
    sendBack(socket, Buffer.alloc(48, 5));
  });
}

obey({ port: () => (server.address() as AddressInfo).port, connect: connectTo, measure });
