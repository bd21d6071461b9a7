/**
 * Makes a self-signed certificate for an Ed25519 key, because TLS needs public keys in this form (RFC 5280 section 4.1,
 * RFC 8410). It says nothing beyond the key, never expires, and its names are not checked: peers compare keys.
 *
 * Only the key and the signature vary, so this file writes the DER itself. The loader would compile a library for
 * ASN.1 at a node's first start, which added 12 to 25 MB to the process.
 */
import { assert } from "../base/assert.ts";

const tags = { integer: 2, bits: 3, oid: 6, utf8: 12, utcTime: 23, time: 24, sequence: 48, set: 49, version: 160 };

/** `spki`: the public key's standard form; `sign` signs with the private key. Returns the certificate as PEM. */
export function selfSignedCertificate(spki: Uint8Array, sign: (bytes: Uint8Array) => Uint8Array): string {
  const version3 = der("version", der("integer", [2]));
  const serialNumber = der("integer", [1]);
  const ed25519 = der("sequence", der("oid", [43, 101, 112]));
  const commonName = der("oid", [85, 4, 3]);
  const name = der("sequence", der("set", der("sequence", commonName, der("utf8", "maceken"))));
  // The second date stands for "no expiry" (RFC 5280 section 4.1.2.5).
  const validity = der("sequence", der("utcTime", "700101000000Z"), der("time", "99991231235959Z"));
  const toBeSigned = der("sequence", version3, serialNumber, ed25519, name, validity, name, spki);
  const certificate = der("sequence", toBeSigned, ed25519, der("bits", [0], sign(toBeSigned)));
  const lines = certificate.toString("base64").replace(/.{1,64}/g, "$&\n");
  return `-----BEGIN CERTIFICATE-----\n${lines}-----END CERTIFICATE-----\n`;
}

/** Encodes one value as its tag, its length and its content. */
function der(tag: keyof typeof tags, ...parts: (Uint8Array | number[] | string)[]): Buffer {
  const content = Buffer.concat(parts.map((part) => Buffer.from(part)));
  assert(content.length < 256, "each length in a certificate for Ed25519 fits into a byte");
  const length = content.length < 128 ? [content.length] : [0x81, content.length];
  return Buffer.from([tags[tag], ...length, ...content]);
}
