/** Goal: a node's certificate is the one that asn1js encoded in earlier releases. Method: a fixture's key signs it again. */
import assert from "node:assert/strict";
import { createPublicKey, sign } from "node:crypto";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { gunzipSync } from "node:zlib";
import { selfSignedCertificate } from "#maceken/transport/certificate-node.js";

test("a key gets the same certificate as in earlier releases, byte for byte", () => {
  const fixture = readFileSync(new URL("../fixtures/formats/records-5/maceken.identity.gz", import.meta.url));
  const [key, expected] = String(gunzipSync(fixture)).split(/(?=-----BEGIN CERTIFICATE)/) as [string, string];
  const spki = createPublicKey(key).export({ type: "spki", format: "der" });
  const certificate = selfSignedCertificate(spki, (bytes) => sign(null, bytes, key));
  assert.equal(certificate, expected);
});
