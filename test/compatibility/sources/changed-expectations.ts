/**
 * Every expectation in the kept sources of a release that the newest package does not meet. The kept files never change, so a line names an assertion
 * for good. It has to fail, and the rest of its test still runs. If anything else fails, the package has broken a promise: fix the package.
 */

/** For each version, "FILE:LINE" of the assertions. A test whose error names no line of its file is "FILE:TITLE". */
type Places = Readonly<Record<string, readonly string[]>>;

/** There is no third reason. */
type Reason = "a wrong result was corrected" | "two releases conflict";

export const inFile = (file: string, ...places: (number | string)[]): string[] =>
  places.map((place) => `test/${file}.test.ts:${place}`);

/** Public behaviour that has changed. */
export const changedExpectations: readonly { reason: Reason; why: string; at: Places }[] = [];

/** The same for the exit codes of `maceken check`. */
export const changedVerdicts: readonly {
  reason: Reason;
  why: string;
  releases: readonly string[];
  worlds: readonly string[];
  exitCode: number;
}[] = [];

/**
 * Assertions that stand in tests of public behaviour, but are about something that no release promises: the wording of text for people, the files
 * in a data directory, the text that the compiler generates, or that a later version can do and say no more than this one. A value, a code, an exit code or a field of `--json` that a
 * working program relies on never belongs here.
 */
export const unpromisedExpectations: readonly {
  about: "wording" | "files of the node" | "generated code" | "the absence of a later feature";
  why: string;
  at: Places;
}[] = [];
