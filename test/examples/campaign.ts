/**
 * `npm run campaign -- check:examples`: explores the worlds of the examples, one line each, and compares them with checked-worlds.ts.
 */
import { campaignOptions, ProgressLine, wrong } from "../lib/campaign-command.ts";
import { checkedWorlds, type CheckedWorld } from "./checked-worlds.ts";
import { explore } from "./explore.ts";

const command = "npm run campaign -- check:examples";
const { words, full, quick } = campaignOptions({
  command,
  about: `Explores every state of the worlds that the examples declare, and compares the number of states and the violations found with what is
expected of them.`,
  words: "only the worlds whose names contain one of the words",
  options: {
    quick: { default: false, help: "only those that take seconds" },
    full: { default: false, help: "also those that take many minutes" },
  },
  again: "To repeat a failure, name the world. `npx maceken check FILE` prints how the violation comes about.",
});

const isWanted = ({ name, takes }: CheckedWorld): boolean =>
  (takes === "quick" || (!quick && (takes === "long" || full))) &&
  (words.length === 0 || words.some((word) => name.includes(word)));
const wanted = checkedWorlds.filter(isWanted);
if (wanted.length === 0) wrong(command, `no world is called like ${words.join(" or ")}`);

const nameWidth = Math.max(...wanted.map(({ name }) => name.length));
const widths = [10, 12, 5, 8, 9];
const line = (name: string, figures: readonly string[], result: string): void =>
  console.log(
    `${name.padEnd(nameWidth)} ${figures.map((figure, column) => figure.padStart(widths[column]!)).join(" ")}  ${result}`,
  );
const whole = (value: number): string => Math.round(value).toLocaleString("en");

line("world", ["states", "transitions", "depth", "seconds", "states/s"], "result");
const progress = new ProgressLine();
let failed = 0;
for (const [at, world] of wanted.entries()) {
  progress.show(`${at + 1} of ${wanted.length}: ${world.name}`);
  const { states, transitions, depth, seconds, found, wrong: difference } = await explore(world);
  progress.end();
  if (difference !== undefined) failed++;
  line(
    world.name,
    [whole(states), whole(transitions), whole(depth), seconds.toFixed(1), whole(states / seconds)],
    difference === undefined ? found : `WRONG: ${difference}`,
  );
}
console.log(`${wanted.length - failed} passed, ${failed} failed`);
process.exitCode = failed === 0 ? 0 : 1;
