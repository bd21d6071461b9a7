/**
 * Goal: whichever process dies at whatever step of a hand-over, all answered requests are there afterwards, each once, and whoever is left goes on.
 * Method: deaths.ts.
 */
import { test } from "node:test";
import { freePorts } from "../lib/free-ports.ts";
import { scratchDirectory } from "../lib/scratch.ts";
import { type Death, dieAt } from "./deaths.ts";

/** The new process has the node when its first record is durable: the old one does not go on then. */
const deaths: readonly Death[] = [
  ["old", "says read", "new"],
  ["new", "says end", "old"],
  ["old", "has unlocked", "new"],
  ["old", "says ended", "new"],
  ["new", "has locked", "old"],
  ["new", "says begun", undefined],
  ["old", "says listener", "new"],
  ["old", "says listen", "new"],
  ["old", "says connection", "new"],
  ["new", "says received", undefined],
];

const data = scratchDirectory("deaths");

test(
  "a process that dies in a hand-over loses and repeats nothing",
  {
    skip: process.platform === "win32",
  },
  async () => dieAt(deaths, data, await freePorts(1)),
);

test("with the program's own server, a process is left whichever one dies", {
  skip: process.platform === "win32",
}, async () => {
  const ofOld = deaths.filter(([dies]) => dies === "old");
  const ofNew = [
    "says end",
    "has locked",
    "says begun",
    "says received",
    "has started",
    "says serving (suspended)",
  ].map((step): Death => ["new", step, "old"]);
  await dieAt(ofNew, `${data}/server-new`, await freePorts(1), "server");
  await dieAt(ofOld, `${data}/server-old`, await freePorts(1), "server");
});

test(
  "an old process that is suspended before it has given its ports is ended by the new one",
  { skip: process.platform === "win32" },
  async () => dieAt([["old", "says listener (suspended)", "new"]], `${data}/suspended`, await freePorts(1)),
);
