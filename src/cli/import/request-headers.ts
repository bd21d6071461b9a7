/** The headers of an import's requests, from the option --header. Errors never quote a value, because it may be a token. */
import { readFileSync } from "node:fs";
import { legacyHookDecode } from "@exodus/bytes/encoding-lite.js";
import { MaceKenError, messageOf } from "../../base/error.ts";

const reserved = /^(?:accept|connection|content-\w+|expect|idempotency-key|maceken-session|transfer-encoding)$/;

/** Returns the names and values of the headers that all requests have, in turn. Errors: MK_USAGE, MK_FILE_NOT_FOUND. */
export function importHeaders(given: readonly string[], { host }: URL): string[] {
  const headers = given.flatMap((text) => (text.startsWith("@") ? linesIn(text.slice(1)) : text)).map(parseHeader);
  const own = headers.some(([name]) => name === "host") ? [] : ["host", host];
  return [...own, "content-type", "application/json", ...headers.flat()];
}

function linesIn(path: string): string[] {
  try {
    return legacyHookDecode(readFileSync(path))
      .split(/\r?\n/)
      .filter((line) => line.trim() !== "");
  } catch (cause) {
    throw new MaceKenError("MK_FILE_NOT_FOUND", `the headers in ${path} cannot be read: ${messageOf(cause)}`, {
      cause,
    });
  }
}

function parseHeader(text: string): [name: string, value: string] {
  const [, given, value] = /^([\w!#$%&'*+.^`|~-]+)[ \t]*:([\t -~]+)$/.exec(text.trim()) ?? [];
  if (given === undefined)
    throw new MaceKenError("MK_USAGE", "a --header needs a name, a colon, and a value of printable ASCII characters", {
      remedy: "Write it as in --header 'authorization: Bearer TOKEN'.",
    });
  const name = given.toLowerCase();
  if (reserved.test(name))
    throw new MaceKenError("MK_USAGE", `--header cannot set ${name}, because the import depends on it`, {
      remedy: "Leave this header out.",
    });
  return [name, value!.trim()];
}
