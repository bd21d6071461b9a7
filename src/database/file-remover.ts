/**
 * Garbage collection: removes the content of files that no longer exist. It has its own connection, because a large
 * file would delay the commits. Nothing depends on it, and the next owner removes what a lost machine has left.
 */
import type { LogUrl } from "./log-url.ts";
import { withSession } from "./claim.ts";
import type { DatabaseSession } from "./session.ts";

const timeoutMs = 60_000;
/**
 * The remover removes a little at a time and pauses, because commits reach the replica only after the deletions before
 * them.
 */
const pauseMs = 10;

const nameless = `SELECT DISTINCT file FROM maceken_pieces piece WHERE node = $1
  AND NOT EXISTS (SELECT FROM maceken_files file WHERE file.node = piece.node AND file.file = piece.file)`;
/** One statement removes about a megabyte: thousands of commits to the log, or a few pieces of a snapshot. */
const removeSome = `DELETE FROM maceken_pieces WHERE ctid = ANY(ARRAY(
  SELECT ctid FROM (
    SELECT ctid, sum(length(bytes)) OVER (ROWS UNBOUNDED PRECEDING) - length(bytes) AS before
    FROM (SELECT ctid, bytes FROM maceken_pieces WHERE node = $1 AND file = ANY($2::text[]) LIMIT 2000) found
  ) counted WHERE before < 1000000))`;

export class FileRemover {
  readonly #url: LogUrl;
  readonly #node: string;
  readonly #dead: string[] = [];
  #isRemoving = false;

  constructor(url: LogUrl, node: string) {
    this.#url = url;
    this.#node = node;
  }

  /**
   * Removes all content that has no file name. A file and its content are committed together, so this is safe at any
   * time.
   */
  removeAllDead(): void {
    this.#work(async (session) => {
      const { rows } = await session.query(nameless, [this.#node], timeoutMs);
      this.#dead.push(...rows.map(({ file }) => file as string));
    });
  }

  /** Removes the content with these ids. */
  remove(files: readonly string[]): void {
    this.#dead.push(...files);
    if (this.#isRemoving || this.#dead.length === 0) return;
    const dead = this.#dead.splice(0);
    this.#work(async (session) => {
      while ((await session.query(removeSome, [this.#node, dead], timeoutMs)).count > 0)
        await this.#url.ports.delay(pauseMs);
    });
  }

  #work(action: (session: DatabaseSession) => Promise<void>): void {
    this.#isRemoving = true;
    withSession(this.#url, 0, action)
      .catch(() => {})
      .finally(() => {
        this.#isRemoving = false;
        this.remove([]);
      });
  }
}
