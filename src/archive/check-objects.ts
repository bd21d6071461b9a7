/** Reads the objects that a restore needs (restore-needs.ts) back from the archive, and checks them as a restore would. */
import type { MaceKenError } from "../base/error.ts";
import { NodeDisk } from "../log/disk/disk-node.ts";
import { answersName } from "../log/disk/file-names.ts";
import { contentOfPiece } from "../log/format/piece-file.ts";
import { archiveDamaged, getChecked, type ObjectStore, problemOf } from "./object-store.ts";
import type { NeededFiles } from "./restore-needs.ts";
import { type ArchivedSorted, checkChunks } from "./sorted-chunks.ts";

const disk = new NodeDisk();

/** The methods throw only MK_ARCHIVE_UNAVAILABLE. No object is read again once it has been checked. */
export class ObjectCheck {
  readonly #store: ObjectStore;
  readonly #atOnce: number;
  /** The problem of each checked object or sorted file, by its folder and name. */
  readonly #results = new Map<string, MaceKenError | undefined>();

  /** `atOnce`: how many objects may be in memory. */
  constructor(store: ObjectStore, atOnce: number) {
    this.#store = store;
    this.#atOnce = atOnce;
  }

  /** The damaged objects will be read again, because an operator may have put them back. */
  forgetProblems(): void {
    for (const [name, problem] of this.#results) if (problem !== undefined) this.#results.delete(name);
  }

  /** Compares the checksums in the names. */
  objects(folder: string, names: readonly string[]): Promise<MaceKenError[]> {
    return this.#all(folder, names, (name) => getChecked(this.#store, folder, name));
  }

  /**
   * Also checks the files' own checksums, because a file may have been damaged before its upload. Those of answers begin
   * with the log's `salt`, and are left out without it.
   */
  async files(folder: string, { answers, sorted, missing }: NeededFiles, salt?: number): Promise<MaceKenError[]> {
    const numbers = new Map(answers.map(({ name, number }) => [name, number]));
    const problems = await this.#all(folder, [...numbers.keys()], async (name) => {
      const bytes = await getChecked(this.#store, folder, name);
      const number = numbers.get(name)!;
      const problem = await problemOf(
        () => salt === undefined || contentOfPiece(disk, salt, answersName(number), number, bytes),
      );
      if (problem !== undefined) throw damagedBeforeUpload(`${folder}/${name}`, problem);
    });
    for (const [label, file] of sorted)
      problems.push(...(await this.#all(folder, [label], () => this.#checkSorted(folder, label, file))));
    return [...missing, ...problems];
  }

  async #checkSorted(folder: string, label: string, file: ArchivedSorted): Promise<void> {
    const steps = checkChunks(disk, label, file);
    let step = steps.next();
    while (step.done !== true) step = steps.next(await getChecked(this.#store, folder, step.value.name));
    const [damage] = step.value.damage;
    if (damage !== undefined) throw damagedBeforeUpload(`${folder}/${label}-…`, damage.error);
  }

  async #all(folder: string, names: readonly string[], check: (name: string) => unknown): Promise<MaceKenError[]> {
    const checkOnce = async (name: string): Promise<void> => {
      const path = `${folder}/${name}`;
      if (!this.#results.has(path)) this.#results.set(path, await problemOf(() => check(name)));
    };
    for (let at = 0; at < names.length; at += this.#atOnce)
      await Promise.all(names.slice(at, at + this.#atOnce).map(checkOnce));
    return names.flatMap((name) => this.#results.get(`${folder}/${name}`) ?? []);
  }
}

/** An error about a newer format stays as it is. */
export function damagedBeforeUpload(what: string, error: MaceKenError): MaceKenError {
  if (error.code !== "MK_LOG_DAMAGED") return error;
  return archiveDamaged(`${what} in the archive was damaged before its upload: ${error.message}`);
}
