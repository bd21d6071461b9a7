/**
 * Every expectation in the kept sources of a release that the newest package does not meet. The kept files never change, so a line names an assertion
 * for good. It has to fail, and the rest of its test still runs. If anything else fails, the package has broken a promise: fix the package.
 */

/** For each version, "FILE:LINE" of the assertions. A test whose error names no line of its file is "FILE:TITLE". */
type Places = Readonly<Record<string, readonly string[]>>;

/** There is no third reason. */
type Reason = "a wrong result was corrected" | "two releases conflict";

const inFile = (file: string, ...places: (number | string)[]): string[] =>
  places.map((place) => `test/${file}.test.ts:${place}`);

/** Public behaviour that has changed. */
export const changedExpectations: readonly { reason: Reason; why: string; at: Places }[] = [
  {
    reason: "a wrong result was corrected",
    why: "A saga sent `undo` for a step that had failed without leaving anything, which refunded money that was never charged.",
    at: { "0.3.0": inFile("library/transaction/saga", 113) },
  },
  {
    reason: "two releases conflict",
    why: "A misspelt method in the server's own call was a 500 in 0.2.0, and a 404 that showed its message in 0.3.0. It is a 500.",
    at: { "0.3.0": inFile("node/call-errors", 85, 86) },
  },
  {
    reason: "two releases conflict",
    why: "Without NODE_ENV, a node of 0.2.0 ignores a module that is loaded again, and one of 0.3.0 takes its app. A node does so only in development.",
    at: {
      "0.3.0": inFile(
        "node/edited-code",
        "runs in a node that is kept, for clients from before and on the same port, however often it is edited",
        "answers callers whose calls were suspended, and these hear of a stop",
        "answers all who wait with one idempotency key",
        "keeps the `authenticate` and the effects that were added outside its module",
        "is not taken half made from a module that awaits something",
        "that does not compile changes nothing; one that does not fit the data fails each call until it is corrected",
        "leaves the node of another app alone, also if both are of one module",
        "runs if it is CommonJS, and its file is taken out of the cache of require",
      ),
    },
  },
  {
    reason: "a wrong result was corrected",
    why: "A handler ran again after a failed direct call. One that chose its callee by a variable got the result of another call, or was refused.",
    at: { "0.5.0": inFile("direct/calls", 87, 100, 101) },
  },
  {
    reason: "a wrong result was corrected",
    why: "Lists did not show a direct call that had come back to the turn's own key, although it had returned.",
    at: { "0.5.0": inFile("direct/work", 86) },
  },
  {
    reason: "two releases conflict",
    why: "0.4.0 ignored a program's own `parts` in the options of an app, and 0.5.0 refused to start with it. It is ignored, with a warning.",
    at: { "0.5.0": inFile("direct/lists", 186) },
  },
];

/** The same for the exit codes of `maceken check`. */
export const changedVerdicts: readonly {
  reason: Reason;
  why: string;
  releases: readonly string[];
  worlds: readonly string[];
  exitCode: number;
}[] = [
  {
    reason: "two releases conflict",
    why: "A world that only its constraint cuts gave 0 in 0.2.0, and 11 in 0.3.0. It gives 0 if all its properties are about single states.",
    releases: ["0.3.0"],
    worlds: ["examples/raft/world.ts", "examples/raft/one-candidate.ts", "examples/raft/mistakes/persists-by-hand.ts"],
    exitCode: 0,
  },
  {
    reason: "a wrong result was corrected",
    why: "The search said that a property about whole runs holds, although the constraint had cut the runs that decide it.",
    releases: ["0.1.0", "0.2.0"],
    worlds: ["examples/chord/world.ts"],
    exitCode: 11,
  },
];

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
    why: "Sentences, headings and columns of output without `--json` were rewritten.",
    at: {
      "0.1.0": [
        ...inFile("check/liveness", 27),
        ...inFile("check/walk-ways", 72, 86),
        ...inFile("cli/dead-letters", 54, 92),
        ...inFile("cli/directory", 41, 118, 132, 133, 146),
        ...inFile("cli/frames", 55, 56, 71),
        ...inFile("cli/upgrade", 164),
      ],
      "0.2.0": [...inFile("cli/archive", 68), ...inFile("cli/directory", 179)],
    },
  },
  {
    about: "the absence of a later feature",
    why: "Since 0.5.0, the dashboard's charts show the last minutes, and no dashed mean in their place.",
    at: { "0.4.0": inFile("dashboard/page", 133) },
  },
  {
    about: "wording",
    why: "Since 0.8.0, `calls cancel` names all the calls that do not exist, and not only the first.",
    at: {
      "0.3.0": inFile("cli/parts", 112),
      "0.4.0": inFile("cli/parts", 112),
      "0.5.0": inFile("cli/parts", 112),
      "0.6.0": inFile("cli/parts", 112),
      "0.7.0": inFile("cli/parts", 112),
    },
  },
  {
    about: "files of the node",
    why: "The test reads every file in the data directory, which has had a socket for its lock since 0.2.0.",
    at: { "0.1.0": inFile("cli/upgrade", 69) },
  },
  {
    about: "the absence of a later feature",
    why: "Since 0.3.0, `dead`, `effects` and `peers` also change a stopped node, where they refused with MK_NODE_NOT_RUNNING.",
    at: {
      "0.1.0": inFile("cli/directory", 94, 95, 105),
      "0.2.0": [...inFile("cli/directory", 155, 156, 166), ...inFile("cli/effects", 111)],
    },
  },
  {
    about: "the absence of a later feature",
    why: "Since 0.2.0, a suspended call also keeps and shows the parameters that it no longer needs.",
    at: { "0.1.0": inFile("cli/frames", 50) },
  },
  {
    about: "the absence of a later feature",
    why: "Since 0.3.0, the checker tries every side of a die, and so no longer lists it as left out.",
    at: { "0.2.0": inFile("check/sound", 81) },
  },
  {
    about: "the absence of a later feature",
    why: "Since 0.3.0, the span of a turn has attributes that name its node, service and method.",
    at: { "0.2.0": inFile("node/tracer", 151) },
  },
  {
    about: "the absence of a later feature",
    why: 'Since 0.4.0, "5s" and "5 minutes" are durations.',
    at: {
      "0.2.0": inFile("testing/system", 475),
      "0.3.0": [...inFile("testing/system", 452), ...inFile("types/settings", 83)],
    },
  },
  {
    about: "the absence of a later feature",
    why: "The dashboard shows more than it did, and its page is larger than the limit that these releases set for theirs.",
    at: {
      "0.2.0": inFile("dashboard/page", 48),
      "0.3.0": inFile("dashboard/page", 38),
      "0.4.0": inFile("dashboard/page", 38),
      "0.5.0": inFile("dashboard/page", 38),
      "0.6.0": inFile("dashboard/page", 38),
      "0.7.0": inFile("dashboard/page", 38),
      "0.8.0": inFile("dashboard/page", 38),
    },
  },
  {
    about: "the absence of a later feature",
    why: "Since 0.6.0, a turn may change more than 100 keys, and catch more than 100 failed calls.",
    at: { "0.5.0": inFile("direct/calls", 284, 286, 289) },
  },
  {
    about: "generated code",
    why: "Since 0.7.0, the call of the write barrier also names the property, so that a savepoint need not copy the whole object.",
    at: {
      "0.3.0": inFile("pack/next", 61),
      "0.4.0": inFile("pack/next", 73),
      "0.5.0": inFile("pack/next", 73),
      "0.6.0": inFile("pack/next", 73),
    },
  },
  {
    about: "the absence of a later feature",
    why: "The test imports all that the package exports. Since 0.7.0 that includes maceken/better-auth, whose types need those of Better Auth.",
    at: {
      "0.2.0": inFile("pack/types", 56, 62),
      "0.3.0": inFile("pack/types", 45, 58),
      "0.4.0": inFile("pack/types", 45, 58),
      "0.5.0": inFile("pack/types", 45, 58),
      "0.6.0": inFile("pack/types", 45, 58),
    },
  },
];
