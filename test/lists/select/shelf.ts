/** An app whose notes return whatever rows a test gives them, and whose owner runs the test's functions as handlers. */
import { nameOfPath } from "#maceken/base/service-key.js";
import { app, direct, list, type Listed, type Messages, Service } from "#maceken/index.js";
import { KernelOnFiles, type KernelSetting, type RequestOptions } from "../../lib/kernel-on-files.ts";

export type Entry = Listed<[string], number, any>;

const script = { run: (_owner: Owner): unknown => undefined };

export class Note extends Service {
  static readonly persistentName = "ShelfNote";
  static readonly messages: Messages<Note> = { set: { creates: true }, erase: true };
  static readonly lists = { byTag: list((note: Note) => note.entries) };
  entries: Entry[] = [];

  constructor(_owner: string, _id: string) {
    super();
  }
  set(entries: Entry[]): void {
    this.entries = entries;
  }
  erase(): void {
    this.turn.erase();
  }
}

export class Owner extends Service {
  static readonly persistentName = "ShelfOwner";
  static readonly messages: Messages<Owner> = { run: true, read: { readOnly: true } };
  kept: unknown;

  constructor(_owner: string) {
    super();
  }
  run(): unknown {
    return script.run(this);
  }
  read(): unknown {
    return script.run(this);
  }
}

export const { byTag } = Note.lists;
export const note = (id: number) => direct(Note, "a", `${id}`);
export const noteName = (id: number): string => nameOfPath(["owners", "a", "notes", `${id}`]);

const shelfApp = app({ version: 1 }).keyed("owners/:owner", Owner).keyed("owners/:owner/notes/:id", Note);

/** A clock by which every step of work on an index takes a millisecond, so that turns and the work between them come in slices. */
export function slicingWatch() {
  let ms = 0;
  const restart = (): void => {
    ms = 0;
  };
  return {
    begins: restart,
    ends: restart,
    get turnMs() {
      return ++ms;
    },
  };
}

export class Shelf extends KernelOnFiles {
  constructor(setting: KernelSetting = {}) {
    super(shelfApp, { audit: "off", ...setting });
    this.run((owner) => {
      owner.kept = null;
    });
  }

  /** Queues the handler, and returns what shows its outcome. */
  begin(handler: (owner: Owner) => unknown, options: RequestOptions = {}) {
    script.run = handler;
    return this.ask(`${nameOfPath(["owners", "a"])}.${options.mustRead ? "read" : "run"}`, [], options);
  }

  /** Returns the result of the handler, or throws its error. With `mustRead`, the message is `readOnly`. */
  run<T>(handler: (owner: Owner) => T, options: RequestOptions = {}): T {
    const outcome = this.begin(handler, options);
    this.settle();
    for (let tries = 0; outcome() === undefined && this.waitsForIndex && tries < 1_000; tries++) this.pass(10);
    if (outcome()?.ok !== true) throw outcome()?.error ?? new Error("no answer");
    return outcome()!.value as T;
  }

  get waitsForIndex(): boolean {
    return [...this.kernel.queue.lanes.conditions.all()].some(([kind]) => kind === "index");
  }

  get indexBytes(): number {
    return this.kernel.view.keys.scanFigures.cacheBytes;
  }

  /** Returns the error as the handler sees it. */
  errorOf(handler: (owner: Owner) => unknown): string {
    return this.run((owner) => {
      try {
        handler(owner);
        return "no error";
      } catch (error: any) {
        return `${error.code}: ${error.message}`;
      }
    });
  }

  /** Makes a note for each entry. By default its group is "t", and its order and row are its index. */
  fill(entries: readonly Partial<Entry>[]): this {
    this.run(() => {
      for (const [id, entry] of entries.entries()) note(id).set([{ group: ["t"], order: id, row: id, ...entry }]);
    });
    return this;
  }
}
