/** Tells a node's operator which threads are missing (system/threads.ts), and what the node does without them. */
import type { Note } from "../../kernel/contract/kernel-effect.ts";
import { type ThreadFailure, threadFailures, type ThreadName, watchThreads } from "../../system/threads.ts";

/** An entry of `missingThreads` in the answer to `status`. */
export interface MissingThread {
  readonly name: ThreadName;
  readonly part?: number;
  readonly why: string;
  readonly consequence: string;
}

const consequences: Readonly<Record<ThreadName, string>> = {
  archive: "nothing is archived at the moment, and the node goes on without",
  database: "sleeping keys cannot be read from the database",
  disk: "syncs and reads may wait for the program's work in Node's pool",
  heartbeat: "this process cannot keep the log in the database",
  merge: "the files of sleeping keys are merged on the main thread, which delays turns",
  past: "the dashboard and `maceken find` cannot read the log",
  watchdog: "a handler in an endless loop would not be stopped",
};

const remedy =
  "If a file is missing, install maceken again, or keep it out of the program's bundle. If the system refuses the thread, raise its limit: ulimit -u, TasksMax= of the unit, the container's limit. Then restart the node.";

/** Notes the failures of threads until the returned function is called. `directory` is undefined until the node has opened its storage. */
export function noteMissingThreads(onNote: (note: Note) => void, directory: () => string | undefined): () => void {
  return watchThreads((failure) => {
    if (concerns(failure, directory())) onNote(noteOf(failure));
  });
}

/** The field is absent if no thread is missing. */
export function missingThreadsOf(directory: string, part: number | undefined): { missingThreads?: MissingThread[] } {
  const missingThreads = threadFailures()
    .filter((failure) => concerns(failure, directory))
    .map(({ name, why }) => ({ name, ...(part === undefined ? {} : { part }), why, consequence: consequences[name] }));
  return missingThreads.length === 0 ? {} : { missingThreads };
}

function concerns(failure: ThreadFailure, directory: string | undefined): boolean {
  return failure.directory === undefined || failure.directory === directory;
}

function noteOf({ name, why, isIntended }: ThreadFailure): Note {
  const message = `${consequences[name]}: the ${name} thread cannot run: ${why}`;
  if (isIntended === true) return { level: "info", message };
  return { level: "warn", ...(name === "archive" && { code: "MK_ARCHIVE_UNAVAILABLE" }), message, fields: { remedy } };
}
