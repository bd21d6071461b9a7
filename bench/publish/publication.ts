/** Repeats the published runs one after the other, and records each finished one, so that an interrupted publication can continue. */
import { existsSync, readFileSync, writeFileSync } from "node:fs";

/** Other programs may use this many cores, on average. */
export const maxBusyCores = 0.2;
/** The processes and the writes of a run may take a while to end, so the machine is asked this often. */
const maxPolls = 60;

export interface PublicationPorts {
  readonly runs: Readonly<Record<string, { readonly args: string }>>;
  /** The version of MaceKen that is measured. */
  readonly version: string;
  /** The file that says, for each finished run, which version and which arguments its figures are of. */
  readonly recordFile: string;
  /** Watches the machine for a few seconds. */
  busyCores(): Promise<number>;
  /** Returns whether the run has left new results. */
  measure(name: string): boolean;
  /** Publishes the results that `measure` has just left. */
  keep(name: string): void;
}

export interface PublicationResult {
  readonly failed: readonly string[];
  /** Whether the publication has stopped because other programs were running. */
  readonly wasBusy: boolean;
}

export class Publication {
  readonly #ports: PublicationPorts;
  readonly #finished: Record<string, string>;

  constructor(ports: PublicationPorts) {
    this.#ports = ports;
    this.#finished = existsSync(ports.recordFile) ? JSON.parse(readFileSync(ports.recordFile, "utf8")) : {};
  }

  /** The runs that have no figures of this version with today's arguments. */
  get due(): string[] {
    return Object.keys(this.#ports.runs).filter((name) => this.#finished[name] !== this.#stampOf(name));
  }

  /** A run counts only if the machine is quiet before and after it. Until then, it is due. */
  async repeat(names: readonly string[]): Promise<PublicationResult> {
    const failed: string[] = [];
    if (names.length > 0 && !(await this.#isQuiet())) return { failed, wasBusy: true };
    for (const name of names) delete this.#finished[name];
    this.#save();
    for (const name of names) {
      const hasResults = this.#ports.measure(name);
      if (!(await this.#isQuiet())) return { failed, wasBusy: true };
      if (hasResults) {
        this.#ports.keep(name);
        this.#finished[name] = this.#stampOf(name);
      } else failed.push(name);
      this.#save();
    }
    return { failed, wasBusy: false };
  }

  #stampOf(name: string): string {
    return `${this.#ports.version}: ${this.#ports.runs[name]!.args}`;
  }

  async #isQuiet(): Promise<boolean> {
    for (let polls = 0; polls < maxPolls; polls++) if ((await this.#ports.busyCores()) <= maxBusyCores) return true;
    return false;
  }

  #save(): void {
    writeFileSync(this.#ports.recordFile, `${JSON.stringify(this.#finished, null, 2)}\n`);
  }
}
