/**
 * How each state of one core's part was found, where its parent may be in the part of another core. The parents in one
 * part come in the order of their numbers there, so there is one table of found-paths.ts for each part, and a byte for
 * each state that says in which part its parent is.
 */
import { assert } from "../../base/assert.ts";
import { FoundPaths, type Paths } from "../tables/found-paths.ts";

const pieceLength = 1 << 12;
/** At most this many bytes are counted through to find an entry. */
const mark = 1 << 10;

export class PartPaths implements Paths {
  count = 0;
  /** The part of the next state's parent. */
  source = 0;
  readonly #from: readonly FoundPaths[];
  readonly #sources: Uint8Array[] = [];
  /** For every `mark`th state and each part, how many of the states before it have their parent there. */
  readonly #marks: number[] = [];

  constructor(parts: number) {
    this.#from = Array.from({ length: parts }, () => new FoundPaths());
  }

  get byteLength(): number {
    return this.#from.reduce((sum, { byteLength }) => sum + byteLength, this.#sources.length * pieceLength);
  }

  note(parent: number, action: number): number {
    const number = this.count++;
    if (number % mark === 0) for (const { count } of this.#from) this.#marks.push(count);
    if (number % pieceLength === 0) this.#sources.push(new Uint8Array(pieceLength));
    this.#sources.at(-1)![number % pieceLength] = this.source;
    this.#from[this.source]!.note(parent, action);
    return number;
  }

  /**
   * How a state was found: the part of its parent, the parent's number there, and which of the parent's actions led
   * here.
   */
  pathTo(number: number): { readonly source: number; readonly parent: number; readonly action: number } {
    assert(number < this.count, "the state is of this part");
    const source = this.#sourceOf(number);
    const first = Math.floor(number / mark) * mark;
    let at = this.#marks[(first / mark) * this.#from.length + source]!;
    for (let before = first; before < number; before++) if (this.#sourceOf(before) === source) at++;
    const paths = this.#from[source]!;
    return { source, parent: paths.parentOf(at), action: paths.actionOf(at) };
  }

  #sourceOf(number: number): number {
    return this.#sources[Math.floor(number / pieceLength)]![number % pieceLength]!;
  }
}
