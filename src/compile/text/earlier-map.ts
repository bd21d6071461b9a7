/**
 * Finds the source map that a compiled file of the program refers to: the output of tsc, SWC or esbuild. It is joined
 * with the barrier's map (inline-map.ts), so that stack traces show the sources.
 */
import { readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { checksum } from "./checksum.ts";

export interface EarlierMap {
  /** The map as JSON. */
  readonly text: string;
  /** The folder of the map, relative to the compiled file's, as in a URL: empty, or with a slash at its end. */
  readonly folder: string;
}

/** Undefined if there is no link or no such file. The last link counts. */
export function earlierMapOf(filename: string, code: string): EarlierMap | undefined {
  const link = linkIn(code);
  if (link === "") return undefined;
  try {
    if (!link.startsWith("data:")) {
      const text = readFileSync(fileOf(filename, link), "utf8");
      return { text, folder: link.slice(0, link.lastIndexOf("/") + 1) };
    }
    const data = link.slice(link.indexOf(",") + 1);
    const isBase64 = link.slice(0, link.length - data.length).includes(";base64");
    return { text: isBase64 ? Buffer.from(data, "base64").toString("utf8") : decodeURIComponent(data), folder: "" };
  } catch {
    return undefined;
  }
}

/** Distinguishes the maps that may stand beside a file. Undefined if there is none, or if it is in the file itself. */
export function mapChecksum(filename: string, code: string): number | undefined {
  const link = linkIn(code);
  try {
    return link === "" || link.startsWith("data:") ? undefined : checksum(readFileSync(fileOf(filename, link)), 0);
  } catch {
    return undefined;
  }
}

/** The URL in the last `sourceMappingURL` comment; empty if there is none. */
function linkIn(code: string): string {
  const at = code.lastIndexOf("# sourceMappingURL=");
  return at < 0 ? "" : (/^# sourceMappingURL=([^\s*'"]+)/.exec(code.slice(at))?.[1] ?? "");
}

function fileOf(filename: string, link: string): string {
  return join(dirname(filename), decodeURIComponent(link));
}
