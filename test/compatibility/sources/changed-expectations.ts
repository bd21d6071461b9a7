/**
 * Every expectation in the kept sources of a release that the newest package does not meet. The kept files never change, so a line names an assertion
 * for good. It has to fail, and the rest of its test still runs. If anything else fails, the package has broken a promise: fix the package.
 */
import type { Step } from "./upgrade-steps.ts";

/** For each version, "FILE:LINE" of the assertions. A test whose error names no line of its file is "FILE:TITLE". */
type Places = Readonly<Record<string, readonly string[]>>;

/** There is no third reason. */
type Reason = "a wrong result was corrected" | "two releases conflict";

export const inFile = (file: string, ...places: (number | string)[]): string[] =>
  places.map((place) => `test/${file}.test.ts:${place}`);

const inTypes = (file: string, ...lines: (number | string)[]): string[] =>
  lines.map((line) => `test/types/${file}.ts:${line}`);

/** Tests of what an upgrade step has removed. No template, example or document belongs here. Empty the list when a release is kept. */
export const removedSubjects: readonly {
  step: Step | "none";
  why: string;
  at?: Places;
  /** What cannot fail as an assertion, and is blanked: "FILE:LINE", "FILE:FIRST-LAST", or a whole test file. */
  cut?: Places;
}[] = [
  {
    step: "1. defaults",
    why: "an app with an older value, or with none, behaves as it did before 0.9.0",
    at: {
      "0.9.0": [
        ...inFile("check/restored-backup", 35),
        ...inFile("keys/direct/worlds", 147),
        ...inFile("node/token-variables", 58, 59),
        ...inFile("service/defaults/crypto", 79),
      ],
    },
    cut: {
      "0.9.0": [
        ...inFile("cli/run-parts", 38),
        ...inFile("cli/spare-following", "131-136"),
        "test/service/defaults/simulated.test.ts",
      ],
    },
  },
  {
    step: "4. options and spellings",
    why: "types that let code read options as the narrower types of earlier releases, or pass its own settings among them",
    cut: {
      "0.9.0": [
        ...inTypes("generic-uses", "94-95", 109),
        ...inTypes("option-readers", "26-35", "59-88", "102-139"),
        ...inTypes("wrappers", "51-53", "65-71", "74-75", "77-88", "90-98", "106-108", "119-120"),
      ],
    },
  },
  {
    step: "5. builds",
    why: "a module with a callback that cannot be stored was compiled, with a warning",
    cut: { "0.9.0": inFile("cli/compile", "87-112") },
  },
  {
    step: "7. output",
    why: "`keepsCalls` of `maceken restore --json`",
    at: { "0.9.0": inFile("cli/archive", 53) },
  },
  {
    step: "none",
    why: "each file of an archive or a backup had data, so that its damage had to be reported. Now there is also a `.gitignore`",
    cut: { "0.9.0": ["test/archive/drawn-damage.test.ts"] },
  },
  {
    step: "9. schedules",
    why: "`every` in `restarted()` added a timer at each start",
    at: { "0.9.0": inFile("examples/mistakes", "till/second-timer.ts: one report a day") },
  },
  {
    step: "11. ranges",
    why: "the model has bounds of two types, and ranges with rows of another type than their bound's",
    cut: { "0.9.0": ["test/lists/model.test.ts"] },
  },
  {
    step: "12. errors",
    why: "a turn could change a variable of a module, with a warning",
    cut: { "0.9.0": ["test/cli/module-state.test.ts"] },
  },
  {
    step: "16. dashboards",
    why: "a mounted dashboard warned that the tokens of the environment did not protect it",
    at: { "0.9.0": inFile("node/token-variables", 71) },
  },
  {
    step: "23. dropped effects",
    why: "`effects drop` ended the call that waited for the effect",
    at: { "0.9.0": inFile("cli/effects", 96) },
  },
  {
    step: "24. paths in JSON",
    why: "`log --json` had the stored names of keys",
    at: { "0.9.0": inFile("observe/key-log", 75) },
  },
  {
    step: "none",
    why: "it tests the repository's site, which is neither in the package nor among the kept sources",
    cut: { "0.9.0": ["test/docs/llms.test.ts"] },
  },
];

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
}[] = [
  {
    about: "wording",
    why: "the remedy for a process without Temporal names no version of Node",
    at: { "0.9.0": inFile("temporal/nodes", 72) },
  },
];
