/**
 * Temporary directories for a command's copy of a node's data. A command that is killed leaves its copy, with all sleeping keys and the node's
 * private key. So the name says which process has made it, and the next command removes the copies of processes that have ended.
 */
import { mkdtempSync, readdirSync, rmSync } from "node:fs";
import { hostname } from "node:os";
import { join } from "node:path";
import { attempt } from "../../base/error.ts";
import { hash53 } from "../../base/hash.ts";
import { ignoreInGit } from "../../system/files.ts";
import { processExists, processSpace } from "../../system/processes.ts";

/** Only its owner may read the new directory. Its name begins with `maceken-LABEL-`. The caller removes it. */
export function makeTemporaryDirectory(parent: string, label: string): string {
  // A process ID means nothing on another machine or in another container, which may share the parent.
  const machine = hash53(Buffer.from(`${hostname()} ${processSpace()}`)).toString(36);
  const directory = mkdtempSync(join(parent, `maceken-${label}-${machine}-${process.pid}-`));
  ignoreInGit(directory);
  // The parent may not be readable, or a copy may be another user's.
  attempt(() => removeAbandoned(parent, new RegExp(`^maceken-.+-${machine}-(\\d+)-\\w{6}$`)));
  return directory;
}

function removeAbandoned(parent: string, pattern: RegExp): void {
  for (const name of readdirSync(parent)) {
    const pid = pattern.exec(name)?.[1];
    if (pid !== undefined && !processExists(Number(pid))) rmSync(join(parent, name), { recursive: true, force: true });
  }
}
