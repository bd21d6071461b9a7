/** Hashes that tell contents apart and detect damage. None of them is cryptographic. */

/**
 * A 53-bit hash of bytes for telling requests apart and for trace hashes. Not for security: an adversary can make collisions.
 * Two multiplicative 32-bit lanes with a final avalanche, after Steele, Lea and Flood's SplitMix finaliser (OOPSLA 2014).
 */
export function hash53(bytes: Uint8Array, seed = 0): number {
  let a = 0x9e3779b9 ^ seed;
  let b = 0x85ebca6b ^ seed;
  for (let i = 0; i < bytes.length; i++) {
    a = Math.imul(a ^ bytes[i]!, 0x01000193);
    b = Math.imul(b ^ bytes[i]!, 0x5bd1e995) + (b >>> 15);
  }
  a = mix(a ^ bytes.length);
  b = mix(b ^ a);
  return (b >>> 11) * 0x100000000 + (a >>> 0);
}

/** The finaliser of MurmurHash3: each bit of `x` changes about half of the bits of the result. */
export function mix(x: number): number {
  x = Math.imul(x ^ (x >>> 16), 0x85ebca6b);
  x = Math.imul(x ^ (x >>> 13), 0xc2b2ae35);
  return x ^ (x >>> 16);
}

/**
 * A 128-bit hash of text, after MurmurHash3's x86_128 (Austin Appleby, public domain) but over UTF-16 code units. It
 * distinguishes contents and detects damage. It does not protect against attackers, and need not: anyone who can write
 * to the cache can run code anyway. node:crypto is not used, because loading it costs 6 ms at every start.
 */
export function contentHash(text: string): string {
  const c1 = 0x239b961b;
  const c2 = 0xab0e9789 | 0;
  const c3 = 0x38b34ae5;
  const c4 = 0xa1e38b93 | 0;
  let h1 = 0x6d616365;
  let h2 = 0x6b656e20;
  let h3 = 0x636f6d70;
  let h4 = 0x696c6572;
  const length = text.length;
  const whole = length - (length % 8);
  for (let at = 0; at < whole; at += 8) {
    const k1 = text.charCodeAt(at) | (text.charCodeAt(at + 1) << 16);
    const k2 = text.charCodeAt(at + 2) | (text.charCodeAt(at + 3) << 16);
    const k3 = text.charCodeAt(at + 4) | (text.charCodeAt(at + 5) << 16);
    const k4 = text.charCodeAt(at + 6) | (text.charCodeAt(at + 7) << 16);
    h1 = (Math.imul(rotate(h1 ^ Math.imul(rotate(Math.imul(k1, c1), 15), c2), 19) + h2, 5) + 0x561ccd1b) | 0;
    h2 = (Math.imul(rotate(h2 ^ Math.imul(rotate(Math.imul(k2, c2), 16), c3), 17) + h3, 5) + 0x0bcaa747) | 0;
    h3 = (Math.imul(rotate(h3 ^ Math.imul(rotate(Math.imul(k3, c3), 17), c4), 15) + h4, 5) + 0x96cd1c35) | 0;
    h4 = (Math.imul(rotate(h4 ^ Math.imul(rotate(Math.imul(k4, c4), 18), c1), 13) + h1, 5) + 0x32ac3b17) | 0;
  }
  for (let at = whole; at < length; at++) {
    h1 = Math.imul(rotate(h1 ^ Math.imul(text.charCodeAt(at), c1), 13) + h2, 5) | 0;
    h2 = (h2 ^ rotate(Math.imul(h1, c3), 15)) + h3 + at;
    h3 = rotate(h3 + h1, 7) ^ h4;
    h4 = (h4 + Math.imul(h2, c2)) | 0;
  }
  h1 ^= length;
  h2 ^= length;
  h3 ^= length;
  h4 ^= length;
  h1 = (h1 + h2 + h3 + h4) | 0;
  h2 = (h2 + h1) | 0;
  h3 = (h3 + h1) | 0;
  h4 = (h4 + h1) | 0;
  h1 = mix(h1);
  h2 = mix(h2);
  h3 = mix(h3);
  h4 = mix(h4);
  h1 = (h1 + h2 + h3 + h4) | 0;
  return hex(h1) + hex(h2 + h1) + hex(h3 + h1) + hex(h4 + h1);
}

function rotate(value: number, bits: number): number {
  return (value << bits) | (value >>> (32 - bits));
}

function hex(value: number): string {
  return (value >>> 0).toString(16).padStart(8, "0");
}

/** The sums are global, because the loader may run in a bundle with its own copy of this file. */
const loadedCodeSum: unique symbol = Symbol.for("maceken.loadedCode");
const loadedHelpersSum: unique symbol = Symbol.for("maceken.loadedHelpers");
const globals = globalThis as { [loadedCodeSum]?: number; [loadedHelpersSum]?: bigint };

/** Adds the text of a module, or a hash of that text, to `hashOfLoadedCode`, and returns its hash. The order of the calls does not matter. */
export function noteLoadedCode(text: string): number {
  const hash = Number.parseInt(contentHash(text).slice(0, 12), 16);
  globals[loadedCodeSum] = (hashOfLoadedCode() + hash) % 2 ** 48;
  return hash;
}

export function hashOfLoadedCode(): number {
  return globals[loadedCodeSum] ?? 0;
}

/** Like `noteLoadedCode`, for a *helper module*: one of a package, or one that does not import maceken. */
export function noteLoadedHelper(text: string): void {
  const hash = BigInt(`0x${contentHash(text).slice(0, 16)}`);
  globals[loadedHelpersSum] = BigInt.asUintN(64, (globals[loadedHelpersSum] ?? 0n) + hash);
}

export function hashOfLoadedHelpers(): string {
  return String(globals[loadedHelpersSum] ?? 0n);
}
