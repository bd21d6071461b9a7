/** The remedies for a part that refuses to start while the parts of the node have different versions. */

/** The usual remedies of these errors say that the data are unchanged, or that another version can simply be started. */
const untrueIfMixed: ReadonlySet<string> = new Set(["MK_UPGRADE_FAILED", "MK_START_FAILED", "MK_VERSION_LOWER"]);

/** `version` is the version that was being deployed. */
export function mixedVersionsRemedy(version: number, node: "stopped" | "running" | "on machines"): string {
  const [onward, back] = {
    stopped: ["", `start the previous version with --take-back-from ${version}`],
    running: [" with --take-over", `start the previous version with --take-over --take-back-from ${version}`],
    "on machines": [
      " on any machine",
      `stop all machines of version ${version}, and start one of the previous version with --take-back-from ${version}`,
    ],
  }[node];
  return `Some parts may have version ${version} already, and others not. To go on, remove the cause or correct the code, and run version ${version} or a higher one${onward}. To go back, ${back}.`;
}

/** `ifMixed` is undefined while all parts have one version. */
export function remedyWhileMixed(code: string, remedy: string, ifMixed: string | undefined): string {
  if (ifMixed === undefined) return remedy;
  return untrueIfMixed.has(code) ? ifMixed : `${remedy} ${ifMixed}`;
}

/**
 * Returns the remedy for parts in a database that have these versions, or undefined if the versions are all the same.
 */
export function remedyOfVersions(versions: Iterable<number>): string | undefined {
  const distinct = new Set(versions);
  return distinct.size > 1 ? mixedVersionsRemedy(Math.max(...distinct), "on machines") : undefined;
}
