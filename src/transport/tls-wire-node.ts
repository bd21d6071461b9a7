/**
 * TLS 1.3 between nodes (RFC 8446). Both sides authenticate with their keys, each wrapped in a self-signed certificate.
 * TLS only proves that a side holds its key; whether it is the expected key is decided in protocol/pinning.ts, which
 * compares it with the pinned one. Sessions are never resumed: each connection proves the keys again.
 */
import { connect, createSecureContext, createServer, type SecureContext, type TLSSocket } from "node:tls";
import { constants } from "node:crypto";
import { keyFingerprint, type NodeIdentity } from "./identity-node.ts";
import { remoteOf, type Wire } from "./wire.ts";

/**
 * The name of our protocol inside TLS (ALPN). It tells foreign servers and clients from nodes before any message is
 * sent.
 */
const protocol = "maceken/1";
const handshakeTimeoutMs = 5_000;
/** The three that Node enables for TLS 1.3 by default, the fastest first. */
const ciphers = "TLS_AES_128_GCM_SHA256:TLS_AES_256_GCM_SHA384:TLS_CHACHA20_POLY1305_SHA256";

/**
 * Errors that are not reported, because the other side only went away or fell silent: a killed or suspended peer, a
 * health check, an unplugged cable.
 */
const wentAway: ReadonlySet<string> = new Set(["ECONNRESET", "EPIPE", "ETIMEDOUT", "ERR_TLS_HANDSHAKE_TIMEOUT"]);

export function tlsWire({ keyPem, certificatePem }: NodeIdentity): Wire {
  const own = { key: keyPem, cert: certificatePem, ciphers, minVersion: "TLSv1.3", maxVersion: "TLSv1.3" } as const;
  const common = { ALPNProtocols: [protocol], rejectUnauthorized: false };
  /** Made only once: it is most of the cost of a dial, and a peer that is away is dialled forty times a second. */
  let secureContext: SecureContext | undefined;
  return {
    server(connected, refused) {
      const options = {
        ...own,
        ...common,
        requestCert: true,
        handshakeTimeout: handshakeTimeoutMs,
        secureOptions: constants.SSL_OP_NO_TICKET,
        noDelay: true,
      };
      const server = createServer(options, (socket) => {
        const key = provedKey(socket);
        if (key !== undefined) return connected(socket, key);
        refused("proved no key", remoteOf(socket));
        socket.on("error", () => {});
        socket.destroy();
      });
      server.on("tlsClientError", (error: Error & { code?: string; reason?: string }, socket) => {
        if (!wentAway.has(error.code ?? ""))
          refused(`is not TLS 1.3 between nodes: ${error.reason ?? error.message}`, remoteOf(socket));
        // Node does not close a socket whose handshake timed out.
        socket.destroy();
      });
      return server;
    },
    connect({ host, port, lookup }, connected) {
      secureContext ??= createSecureContext(own);
      const socket = connect({
        ...common,
        secureContext,
        host,
        port,
        lookup,
        checkServerIdentity: (): undefined => undefined,
        // Nodes ignore the host name, but without one Node would send `localhost`.
        ...(!/^[\d.]+$|:/.test(host) && { servername: host }),
      });
      socket.setNoDelay(true);
      socket.once("secureConnect", () => {
        const key = provedKey(socket);
        if (key === undefined) socket.destroy(new Error("the server at this address is not a MaceKen node"));
        else connected(socket, key);
      });
      return socket;
    },
  };
}

/** The fingerprint of the key that the other side has proved to hold; undefined if it is not a node. */
function provedKey(socket: TLSSocket): string | undefined {
  if (socket.alpnProtocol !== protocol) return undefined;
  const certificate = socket.getPeerX509Certificate();
  return certificate === undefined
    ? undefined
    : keyFingerprint(certificate.publicKey.export({ type: "spki", format: "der" }));
}
