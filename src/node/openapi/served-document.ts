/** The OpenAPI document of a running node, and whether its answers are what the document says. Loaded if the app has `openapi`. */
import { MaceKenError } from "../../base/error.ts";
import { formatName } from "../../base/service-key.ts";
import type { Note } from "../../kernel/contract/kernel-effect.ts";
import type { KernelView } from "../../kernel/kernel-view.ts";
import { rareNotes } from "../../observe/format/rare-notes.ts";
import type { MessageEntry } from "../../service/messages.ts";
import type { Target } from "../http/http-request.ts";
import { describe, type Description } from "./document.ts";
import { complaintOf } from "./json-schemas.ts";
import { classesOf, classesOfApp, type ServiceClasses } from "./service-classes.ts";

export class ServedDocument {
  readonly #kernel: KernelView;
  readonly #onNote: (note: Note) => void;
  readonly #noteRarely: (note: Note) => void;
  #description: Description | undefined;

  constructor(kernel: KernelView, onNote: (note: Note) => void) {
    this.#kernel = kernel;
    this.#onNote = onNote;
    this.#noteRarely = rareNotes(onNote);
  }

  /** Errors: MK_HELD_BACK while the node starts, and those of `classesOfApp`. */
  text(server: string): string {
    const { options, hasState } = this.#kernel;
    if (!hasState) throw new MaceKenError("MK_HELD_BACK", "the node is not ready");
    if (this.#description === undefined) {
      this.#description = describe(options.app, this.#classes(), options.part?.node ?? options.name);
      for (const warning of this.#description.warnings)
        this.#onNote({ level: "warn", message: `in openapi.json, ${warning}` });
    }
    return JSON.stringify(this.#description.at(server));
  }

  #classes(): ServiceClasses {
    const { options, state } = this.#kernel;
    // Only part 0 has the named services.
    const hasAll = state.services.size === options.app.factories.size;
    return hasAll ? classesOf(state.services) : classesOfApp(options.app, options.part?.node ?? options.name);
  }

  /** Warns if an answer does not fit its schema. The turn is over, so the caller gets the answer in any case. */
  check({ service, method }: Target, entry: MessageEntry | undefined, value: unknown): void {
    const complaint = entry?.answer && complaintOf(entry.answer, value);
    if (complaint === undefined) return;
    const message = `an answer of ${formatName(service)}.${method} is not what its schema \`answer\` says, so openapi.json is wrong: ${complaint}`;
    this.#noteRarely({ level: "warn", message });
  }
}
