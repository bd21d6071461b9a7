/**
 * Admission control: decides whether a machine may join a node with its version of the app. An upgrade is tried on a
 * copy of each part first, so that the other machines never count on a version that is certain to be refused.
 */
import type { ErrorCode } from "../../base/error-codes.ts";
import { ignoring, MaceKenError } from "../../base/error.ts";
import { nameOfPart } from "../../base/part.ts";
import { delay } from "../../base/timers-node.ts";
import { nameOfProcess } from "../../database/claim.ts";
import { readCopy } from "../../database/read-copy.ts";
import type { Note } from "../../kernel/contract/kernel-effect.ts";
import { lostMs, type Machine, type MachinesTable } from "../../node/discovery/machines-table.ts";
import { remedyOfVersions, remedyWhileMixed } from "../rules/mixed-versions.ts";

export interface Applicant {
  readonly url: string;
  readonly name: string;
  /** The version of the app. */
  readonly version: number;
  /** The version that may be taken back. */
  readonly takeBackFrom?: number | undefined;
  /** Aborted when this machine is told to stop. */
  readonly signal: { readonly aborted: boolean };
  /** Tries the app's first turn on a copy of this data directory, and returns the version of the data, if it has any. Errors: those of a start. */
  tryOn(directory: string): Promise<number | undefined>;
  onNote(note: Note): void;
}

const pollMs = 200;

/** Returns whether this machine has parts to take back. Errors: those of a start with the data of any part. */
export async function admit(applicant: Applicant, count: number, table: MachinesTable): Promise<boolean> {
  const { name, version: own, takeBackFrom, signal, onNote } = applicant;
  await assertNoNewer(applicant, table);
  const { machines, versions } = await table.read();
  // The machine that creates a node may not have recorded its version yet.
  const assumedVersion = machines.some(({ version, isLost }) => version === own && !isLost) ? own : undefined;
  const partsToTry = Array.from({ length: count }, (_, index) => index).filter(
    (index) => takeBackFrom !== undefined || (versions.get(index) ?? assumedVersion) !== own,
  );
  if (partsToTry.some((index) => (versions.get(index) ?? own) !== own))
    onNote({ level: "info", message: `version ${own} of the app is tried on a copy of each part of ${name}` });
  const found = new Map<number, number>();
  for (const index of partsToTry) {
    if (signal.aborted) return false;
    const version = await rehearse(applicant, index, remedyOfVersions(versions.values()));
    if (version !== undefined) found.set(index, version);
  }
  // The table is corrected, because it may be wrong after a restore.
  for (const [index, version] of found)
    if (version !== versions.get(index)) await table.noteVersion([index], version, true);
  return [...found.values()].some((version) => version > own);
}

/**
 * Refuses to join beside a newer version. With --take-back-from this waits first, because a killed machine looks alive
 * for some seconds.
 */
async function assertNoNewer(applicant: Applicant, table: MachinesTable): Promise<void> {
  const { name, version: own, takeBackFrom } = applicant;
  const isNewer = ({ version, owns, isLost }: Machine): boolean =>
    version > own && !isLost && (version === takeBackFrom || owns.length > 0);
  for (let waitedMs = 0; ; waitedMs += pollMs) {
    const newer = (await table.read()).machines.find(isNewer);
    if (newer === undefined) return;
    if (newer.version !== takeBackFrom || waitedMs > lostMs)
      throw new MaceKenError(
        "MK_VERSION_LOWER",
        `${name} runs with version ${newer.version} of the app in ${nameOfProcess(newer.id)}, but this is version ${own}`,
        {
          remedy: `Start version ${newer.version} here. To go back, stop all machines that have it, and then start this one with --take-back-from ${newer.version}.`,
        },
      );
    await delay(pollMs);
  }
}

/**
 * Tries the app on a copy of the part. Returns the version of the part's data, or undefined if it has none yet.
 * `ifMixed` is the remedy for a failure while the parts have different versions.
 */
async function rehearse(
  { url, name, tryOn }: Applicant,
  index: number,
  ifMixed: string | undefined,
): Promise<number | undefined> {
  const copy = await readCopy(url, nameOfPart(name, index), { isPrivate: true }).catch(ignoring("MK_FILE_NOT_FOUND"));
  if (copy === undefined) return undefined;
  try {
    return await tryOn(copy.directory);
  } catch (error) {
    if (!(error instanceof MaceKenError)) throw error;
    const { code, message, remedy, details, cause } = error;
    const text = `part ${index} of ${name} would not start, so no part was changed: ${message}`;
    const options = { remedy: remedyWhileMixed(code, remedy, ifMixed), details, cause };
    throw new MaceKenError(code as ErrorCode, text, options);
  } finally {
    copy.remove();
  }
}
