/**
 * A node's identity: an Ed25519 key pair, made at the first start, and a certificate that presents the public key in
 * TLS. The fingerprint (SHA-256 of the public key) identifies the node; its names and addresses are only configuration
 * of other nodes. The identity is one file in the data directory, readable only by its owner, and is on disk before
 * anybody can learn the key. A directory that had an identity never gets a new one.
 */
import { readFileSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { MaceKenError } from "../base/error.ts";
import { retryWhileHeld, syncDirectory } from "../system/files.ts";

export const identityName = "maceken.identity";

export interface NodeIdentity {
  /** SHA-256 of the public key in its standard form (SPKI), as base64url: 43 characters. */
  readonly fingerprint: string;
  readonly keyPem: string;
  readonly certificatePem: string;
}

const fingerprintPattern = /^[A-Za-z0-9_-]{43}$/;

export function isFingerprint(text: string): boolean {
  return fingerprintPattern.test(text);
}

/** The fingerprint of a public key in its standard form (SPKI). */
export function keyFingerprint(spki: Uint8Array): string {
  return crypto().createHash("sha256").update(spki).digest("base64url");
}

/**
 * Reads the identity in the directory, or makes a new one. `expected` is the fingerprint in the directory's manifest,
 * if there is one: it is then an error if the file is missing or holds another key. Errors: MK_IDENTITY_MISSING,
 * MK_DIRECTORY_UNUSABLE.
 */
export async function openIdentity(directory: string, expected: string | undefined): Promise<NodeIdentity> {
  const path = join(directory, identityName);
  let text: string | undefined;
  try {
    text = retryWhileHeld(() => readFileSync(path, "utf8"));
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== "ENOENT") throw unusable(path, error);
  }
  const found = text === undefined ? undefined : parse(text);
  if (expected !== undefined && found?.fingerprint !== expected) {
    const what =
      text === undefined ? "is missing" : found === undefined ? "is damaged" : `holds the key ${found.fingerprint}`;
    throw new MaceKenError("MK_IDENTITY_MISSING", `${path} ${what}, but the key of this node is ${expected}`, {
      details: { expected, found: found?.fingerprint },
    });
  }
  if (found !== undefined) return found;
  if (text !== undefined)
    throw new MaceKenError("MK_IDENTITY_MISSING", `${path} is damaged`, {
      remedy: "Restore it from a backup, or delete it if no peer is configured with its key: then a new one is made.",
    });
  const made = await make();
  keep(directory, path, `${made.keyPem}${made.certificatePem}`);
  return made;
}

function parse(text: string): NodeIdentity | undefined {
  const [keyPem] = /-----BEGIN PRIVATE KEY-----[^-]+-----END PRIVATE KEY-----\n/.exec(text) ?? [];
  const [certificatePem] = /-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----\n/.exec(text) ?? [];
  if (keyPem === undefined || certificatePem === undefined) return undefined;
  try {
    const { createPublicKey, X509Certificate } = crypto();
    const spki = createPublicKey(keyPem).export({ type: "spki", format: "der" });
    const certificate = new X509Certificate(certificatePem);
    const certified = certificate.publicKey.export({ type: "spki", format: "der" });
    return spki.equals(certified) && certificate.verify(certificate.publicKey)
      ? { fingerprint: keyFingerprint(spki), keyPem, certificatePem }
      : undefined;
  } catch {
    return undefined;
  }
}

async function make(): Promise<NodeIdentity> {
  const { selfSignedCertificate } = await import("./certificate-node.ts");
  const { publicKey, privateKey } = crypto().generateKeyPairSync("ed25519");
  const spki = publicKey.export({ type: "spki", format: "der" });
  return {
    fingerprint: keyFingerprint(spki),
    keyPem: privateKey.export({ type: "pkcs8", format: "pem" }) as string,
    certificatePem: selfSignedCertificate(spki, (bytes) => crypto().sign(null, bytes, privateKey)),
  };
}

function keep(directory: string, path: string, text: string): void {
  const temporary = `${path}.tmp`;
  try {
    rmSync(temporary, { force: true });
    writeFileSync(temporary, text, { flag: "wx", mode: 0o600, flush: true });
    retryWhileHeld(() => renameSync(temporary, path));
    syncDirectory(directory);
  } catch (error) {
    throw unusable(path, error);
  }
}

function unusable(path: string, error: unknown): MaceKenError {
  return new MaceKenError("MK_DIRECTORY_UNUSABLE", `${path} cannot be used: ${(error as Error).message}`, {
    cause: error,
  });
}

/** Loaded on first use: a node without peers starts without it. */
function crypto(): typeof import("node:crypto") {
  return process.getBuiltinModule("node:crypto");
}
