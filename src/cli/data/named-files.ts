/** Finds the files beside the log that a node's states name, for restoring them from an archive and for verifying one. */
import { sortedLabel } from "../../archive/archive-names.ts";
import type { LoadedTurns } from "../../archive/check-archive.ts";
import type { NamedFiles } from "../../archive/restore-needs.ts";
import { installRuntime } from "../../async/install.ts";
import { KernelLoader } from "../../kernel/kernel-loader.ts";
import type { KernelView } from "../../kernel/kernel-view.ts";
import { NodeDisk } from "../../log/disk/disk-node.ts";
import type { Manifest } from "../../log/disk/manifest.ts";
import { kernelWithoutApp, loadInto, requireDirectory, requireIntactLog } from "../../observe/log/read-directory.ts";
import { identityName, openIdentity } from "../../transport/identity-node.ts";
import { assertComplete } from "./restore-report.ts";

export function namedByState({ answers, sorted }: KernelView["state"]): NamedFiles {
  return { answers: [...(answers?.files.keys() ?? [])], sorted: Array.from(sorted?.files ?? [], sortedLabel) };
}

/**
 * Checks and loads a log as a restore does, and returns the files that any state from `firstTurn` on names. Errors:
 * MK_IDENTITY_MISSING, and those of reading a log.
 */
export async function loadTurns(path: string, firstTurn: number): Promise<LoadedTurns> {
  installRuntime();
  const disk = new NodeDisk();
  const { directory, manifest } = requireDirectory(disk, path);
  await checkedKeyFiles(directory, manifest);
  requireIntactLog(disk, directory, manifest, path);
  const kernel = kernelWithoutApp(manifest);
  const loader = new KernelLoader(kernel);
  const answers = new Set<number>();
  const sorted = new Set<string>();
  let seen: { readonly files: unknown; readonly lastAnswers: number | undefined } | undefined;
  const collect = (): void => {
    if (kernel.view.executed < firstTurn) return;
    const { state } = loader;
    // A state gets a new list for each change of its sorted files, and a higher number for each new file of answers.
    const files = state.sorted?.files;
    const lastAnswers = state.answers?.lastFile;
    if (seen !== undefined && seen.files === files && seen.lastAnswers === lastAnswers) return;
    seen = { files, lastAnswers };
    const named = namedByState(state);
    for (const number of named.answers) answers.add(number);
    for (const label of named.sorted) sorted.add(label);
  };
  loadInto(loader, disk, directory, manifest, Infinity, () => {
    collect();
    loader.watch({ image() {}, entry() {}, turn: collect });
  });
  assertComplete(manifest, kernel.view.executed);
  return { answers, sorted, part: loader.state.part };
}

/**
 * Returns the names of the files that contain the node's key, after checking that it is the key that the manifest
 * names. Errors: MK_IDENTITY_MISSING.
 */
export async function checkedKeyFiles(directory: string, { meta }: Manifest): Promise<readonly string[]> {
  if (meta.length === 0) return [];
  await openIdentity(directory, String.fromCharCode(...meta));
  return [identityName];
}
