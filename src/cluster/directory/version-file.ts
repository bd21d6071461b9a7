/**
 * The file `maceken.version` in the directory of a node in parts. It holds the version of the app that all parts have, or
 * "deploying" and a version that only some may have. It is a hint: without it, a start is treated as a deployment.
 */
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { versionName } from "../../node/discovery/parts-directory.ts";
import { retryWhileHeld } from "../../system/files.ts";

interface NotedVersion {
  readonly version: number;
  readonly isMixed: boolean;
}

export function readNotedVersion(directory: string): NotedVersion | undefined {
  try {
    const text = retryWhileHeld(() => readFileSync(join(directory, versionName), "utf8"));
    const [, deploying, version] = /^(deploying )?(\d+)\n?$/.exec(text) ?? [];
    return version === undefined ? undefined : { version: Number(version), isMixed: deploying !== undefined };
  } catch {
    return undefined;
  }
}

export function writeNotedVersion(directory: string, { version, isMixed }: NotedVersion): void {
  const noted = readNotedVersion(directory);
  if (noted?.version === version && noted.isMixed === isMixed) return;
  try {
    const text = `${isMixed ? "deploying " : ""}${version}\n`;
    retryWhileHeld(() => writeFileSync(join(directory, versionName), text, { flush: true }));
  } catch {
    // The file is only a hint, and the parts report a failing disk themselves.
  }
}
