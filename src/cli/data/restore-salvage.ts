/**
 * `maceken restore --skip-damaged`: copies the source into a temporary directory as `backup --skip-damaged` would, so that the
 * restore itself reads only data that are whole.
 */
import { join } from "node:path";
import { sortedLabel } from "../../archive/archive-names.ts";
import { NodeDisk } from "../../log/disk/disk-node.ts";
import { answersName } from "../../log/disk/file-names.ts";
import { withLogErrors } from "../../log/disk/log-error.ts";
import { copyDirectory, copyFile } from "../../log/reading/copy-directory.ts";
import { ByteProgress } from "../command/progress-line.ts";
import { copyListed } from "./backup-sorted.ts";
import { listedFilesOf } from "./listed-files.ts";
import { inParts, type LostData, lossOfAnswers } from "./losses.ts";
import { inEachPart } from "./parts-files.ts";
import { checkedKeyFiles } from "./named-files.ts";
import { findCut } from "./parts-cut.ts";
import { assertComplete, type RestoreSource } from "./restore-report.ts";

/** `sources`: all parts, in order. Errors: those of reading a log, whose own damage cannot be skipped. */
export async function salvage(
  sources: readonly RestoreSource[],
  below: string,
): Promise<{ readonly sources: readonly RestoreSource[]; readonly lost: readonly LostData[] }> {
  const disk = new NodeDisk();
  const parts = sources.map((source, index) => ({ source, to: join(below, `part-${index}`), lost: [] as LostData[] }));
  await inEachPart(parts, async ({ source: { directory: from, manifest }, to, lost }) => {
    const also = await checkedKeyFiles(from, manifest);
    const onLostAnswers = (number: number): number => lost.push(lossOfAnswers(number));
    const options = { from, to, salt: manifest.salt, also, onLostAnswers, manifest: () => manifest };
    assertComplete(manifest, withLogErrors(() => copyDirectory(disk, options)).turn);
  });
  const directories = parts.map(({ to }) => to);
  const { turns, lastTurns } = findCut(sources[0]!.manifest.name, directories);
  await inEachPart(parts, async ({ source: { directory: from, manifest, archived }, to, lost }, index) => {
    const lastTurn = turns[index]!;
    const listed = listedFilesOf(to, { upTo: lastTurn === lastTurns[index] ? Infinity : lastTurn, alwaysLoads: true });
    await archived?.complete({ answers: listed.answers, sorted: listed.files.map(sortedLabel) });
    for (const name of archived === undefined ? [] : listed.answers.map(answersName))
      if (disk.kind(join(from, name)) !== null) withLogErrors(() => copyFile(disk, join(from, name), join(to, name)));
    using progress = new ByteProgress("of sorted files read");
    copyListed(disk, { from, to, salt: manifest.salt, lastTurn, lost }, [listed], progress.add);
  });
  const copies = parts.map(({ source: { manifest, archived }, to }) => ({
    directory: to,
    manifest,
    archived: archived && { ...archived, complete: () => Promise.resolve() },
  }));
  return { sources: copies, lost: inParts(parts.map(({ lost }) => lost)) };
}
