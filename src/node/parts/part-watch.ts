/**
 * Watches the other parts of a node from one of them: sends heartbeats, finds out why a part does not answer, and notices
 * mixed versions of the app. It writes one note when a trouble begins and one when it is over, and keeps the view that
 * `maceken status`, the dashboard and the metrics show. Changes nothing.
 */
import { ignoring } from "../../base/error.ts";
import type { NodePart } from "../../base/part.ts";
import { span } from "../../base/span.ts";
import { type PartContact, suspectAfterChecks } from "../../driver/parts/part-contact.ts";
import type { Note } from "../../kernel/contract/kernel-effect.ts";
import type { Reach } from "../../kernel/kernel-view.ts";
import { causeTexts, type MissingPart, mixedVersions, type PartView } from "../../observe/state/missing-parts.ts";
import type { PublishedView } from "../discovery/views-table.ts";
import { diagnose, type Evidence } from "./diagnosis.ts";
import type { FindOwners, MetProcess } from "./part-owners.ts";

export const checkEveryMs = 500;
/** A trouble is reported after this many checks. A move, a deployment and the restart of a small part are over sooner. */
const reportAfterChecks = 8;
/** A part that is probably on its way is worth a warning only when requests for it begin to fail. */
const warnOfStartAfterChecks = 20;
/** If the database has not answered by then, a part is reported without a cause. */
const unknownAfterChecks = 16;
/** How often the owners are looked up again: before the warning, and after it. */
const lookupEveryChecks = 4;
const lateLookupEveryChecks = 10;

export interface PartWatchPorts {
  readonly part: NodePart;
  readonly host: string;
  /** Identifies the output to which this process writes its notes. Parts under one parent share it. */
  readonly output: string;
  /** Whether a parent starts the parts again when they end. */
  readonly isSupervised: boolean;
  readonly findOwners: FindOwners;
  contactWith(index: number): PartContact;
  reachOf(index: number): Reach;
  /** The version of the app in each part, by index; undefined where it is not known. */
  versions(): readonly (number | undefined)[];
  /** The number of messages that wait because the parts have different versions. */
  heldMessages(): number;
  wallMs(): number;
  onNote(note: Note): void;
}

/** A process of another part that shares the output of this one. */
interface Witness {
  readonly index: number;
  readonly id: string;
}

/** The time from the suspicion of a part until it answers again. */
interface Absence {
  readonly sinceMs: number;
  readonly lostAs: Evidence["lostAs"];
  /** Undefined until it is reported. */
  missing: MissingPart | undefined;
  /** The highest level that its note has had, also if another part has written that note. */
  level: "info" | "warn" | undefined;
  /** The parts that have written that note in place of this one; undefined before the note. */
  witnesses: readonly Witness[] | undefined;
}

export class PartWatch {
  readonly #ports: PartWatchPorts;
  readonly #others: readonly number[];
  readonly #absences = new Map<number, Absence>();
  #isLookingUp = false;
  #checksSinceLookup = 0;
  /** The view that the last successful lookup has published, as JSON. */
  #published: string;
  #hasLookupFailed = false;
  #mixedChecks = 0;
  #mixedWitnesses: readonly Witness[] | undefined;

  constructor(ports: PartWatchPorts) {
    this.#ports = ports;
    this.#others = Array.from({ length: ports.part.count }, (_, index) => index).toSpliced(ports.part.index, 1);
    this.#published = JSON.stringify(this.#viewToPublish());
  }

  get view(): PartView {
    return {
      missingParts: this.#missingParts(),
      seesOtherVersion: this.#mixedChecks >= reportAfterChecks,
      heldMessages: this.#ports.heldMessages(),
    };
  }

  /** Undefined if the part answers, or has only just stopped doing so. */
  missing(index: number): MissingPart | undefined {
    return this.#ports.contactWith(index).isSuspected ? this.#absences.get(index)?.missing : undefined;
  }

  #missingParts(): MissingPart[] {
    return this.#others.flatMap((index) => this.missing(index) ?? []);
  }

  /** Call it every `checkEveryMs`, after the contacts have been checked. Resolves when a lookup that it began is over. */
  async check(): Promise<void> {
    for (const index of this.#others) this.#checkPart(index);
    this.#checkVersions();
    this.#checksSinceLookup++;
    if (!this.#isLookingUp && this.#isLookupDue()) await this.#lookUp();
  }

  #checkPart(index: number): void {
    const { state, failedChecks, wasMet, isSuspected } = this.#ports.contactWith(index);
    const absence = this.#absences.get(index);
    if (absence === undefined) {
      // Parts start together, and some take longer than others.
      if (state === "connected" || failedChecks < (wasMet ? suspectAfterChecks : reportAfterChecks)) return;
      const sinceMs = this.#ports.wallMs() - failedChecks * checkEveryMs;
      this.#absences.set(index, { sinceMs, lostAs: state, missing: undefined, level: undefined, witnesses: undefined });
    } else if (!isSuspected) {
      this.#absences.delete(index);
      const after = span(this.#ports.wallMs() - absence.sinceMs);
      this.#noteEnd(absence.witnesses, `${this.#nameOf(index)} answers again, after ${after}`);
    } else if (absence.missing === undefined && this.#isLookupInVain(failedChecks))
      this.#report(index, absence, "unknown");
  }

  #isLookupInVain(failedChecks: number): boolean {
    if (this.#hasLookupFailed) return failedChecks >= reportAfterChecks;
    return this.#isLookingUp && failedChecks >= unknownAfterChecks;
  }

  #viewToPublish(): PublishedView {
    return { suspects: [...this.#absences.keys()], missing: this.#missingParts() };
  }

  #isLookupDue(): boolean {
    if (this.#hasLookupFailed) return this.#checksSinceLookup >= lookupEveryChecks;
    if (JSON.stringify(this.#viewToPublish()) !== this.#published) return true;
    for (const [index, { level }] of this.#absences) {
      const { failedChecks } = this.#ports.contactWith(index);
      if (failedChecks < reportAfterChecks) continue;
      const everyChecks = level === "warn" ? lateLookupEveryChecks : lookupEveryChecks;
      if (this.#checksSinceLookup >= everyChecks) return true;
    }
    return false;
  }

  async #lookUp(): Promise<void> {
    const view = this.#viewToPublish();
    const asked = [...this.#absences];
    this.#isLookingUp = true;
    const lastMet = (index: number): MetProcess => this.#ports.contactWith(index).process ?? "none";
    // The result is undefined if the database does not answer.
    const owners = await this.#ports.findOwners(view, lastMet).catch(ignoring());
    this.#isLookingUp = false;
    this.#checksSinceLookup = 0;
    this.#hasLookupFailed = owners === undefined;
    if (owners !== undefined) this.#published = JSON.stringify(view);
    for (const [index, absence] of asked) {
      const owner = owners === undefined ? "unknown" : owners.get(index);
      const isDue = this.#ports.contactWith(index).failedChecks >= reportAfterChecks;
      if (owner !== undefined && isDue && this.#absences.get(index) === absence) this.#report(index, absence, owner);
    }
  }

  #report(index: number, absence: Absence, owner: Evidence["owner"]): void {
    const { host, isSupervised } = this.#ports;
    const { failedChecks, wasMet } = this.#ports.contactWith(index);
    const reach = this.#ports.reachOf(index);
    const { cause, why, remedy } = diagnose({ lostAs: absence.lostAs, reach, owner, host });
    absence.missing = { part: index, cause, why, remedy, sinceMs: absence.sinceMs };
    const isExpected = cause === "starting" || (cause === "stopped" && isSupervised) || (!wasMet && !isFault(cause));
    const level = isExpected && failedChecks < warnOfStartAfterChecks ? "info" : "warn";
    if (absence.level === "warn" || absence.level === level || (level === "info" && !wasMet)) return;
    absence.level = level;
    absence.witnesses = this.#earlierWitnesses((contact) => contact.suspects.includes(index));
    if (absence.witnesses.length > 0) return;
    const message = `${this.#nameOf(index)} ${causeTexts[cause]}: ${why}`;
    this.#ports.onNote(level === "info" ? { level, message } : { level, message, fields: { remedy } });
  }

  #checkVersions(): void {
    const { part } = this.#ports;
    const versions = this.#ports.versions();
    const differing = this.#others.filter(
      (index) => (versions[index] ?? versions[part.index]) !== versions[part.index],
    );
    if (differing.length === 0) {
      this.#noteEnd(
        this.#mixedWitnesses,
        `all parts of ${part.node} run version ${versions[part.index]} of the app again`,
      );
      this.#mixedWitnesses = undefined;
      this.#mixedChecks = 0;
      return;
    }
    // A part that is away may be in the middle of its upgrade.
    if (!differing.some((index) => this.#ports.contactWith(index).state === "connected")) return;
    this.#mixedChecks++;
    if (this.#mixedChecks !== reportAfterChecks) return;
    this.#mixedWitnesses = this.#earlierWitnesses(() => true);
    if (this.#mixedWitnesses.length > 0) return;
    const { why, remedy } = mixedVersions(versions, this.#ports.heldMessages())!;
    this.#ports.onNote({
      level: "warn",
      message: `the versions of ${part.node} are mixed: ${why}`,
      fields: { remedy },
    });
  }

  /** Of the parts that share an output and see the same trouble, only the one with the lowest index writes the notes. */
  #earlierWitnesses(seesIt: (contact: PartContact) => boolean): Witness[] {
    const { part, output } = this.#ports;
    return this.#others.flatMap((index) => {
      const contact = this.#ports.contactWith(index);
      const { process, isSuspected } = contact;
      const isEarlier = index < part.index && process?.output === output;
      return isEarlier && !isSuspected && seesIt(contact) ? [{ index, id: process.id }] : [];
    });
  }

  /** Notes that a reported trouble is over, unless an earlier witness is still there to do so. */
  #noteEnd(witnesses: readonly Witness[] | undefined, message: string): void {
    const isThere = ({ index, id }: Witness): boolean => {
      const { process, isSuspected } = this.#ports.contactWith(index);
      return process?.id === id && !isSuspected;
    };
    if (witnesses !== undefined && !witnesses.some(isThere)) this.#ports.onNote({ level: "info", message });
  }

  #nameOf(index: number): string {
    return `part ${index} of ${this.#ports.part.node}`;
  }
}

/** Whether the cause rules out that the part is merely slow to start. */
function isFault(cause: MissingPart["cause"]): boolean {
  return cause === "hung" || cause === "unreachable";
}
