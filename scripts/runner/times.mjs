// Each test process records its times when it ends. The runner prints them for --times, and compares their sum with a tier's budget.
import { appendFileSync, existsSync, readFileSync } from "node:fs";

/** The speed of a shared machine varies about twofold, so CI fails only beyond this multiple of the budget. */
const maxOverrun = 2;

/** Is called in a test process, which runs these files. `parent` identifies the process among those that run the same files. */
export function recordTimesAtExit(record, files) {
  process.on("exit", () => {
    const { user, system } = process.cpuUsage();
    const processor = (user + system) / 1e6 + secondsOfChildren();
    appendFileSync(record, `${JSON.stringify({ processor, wall: process.uptime(), files, parent: process.ppid })}\n`);
  });
}

/** Only Linux tells this, in hundredths of a second, and only of the children that have ended. */
function secondsOfChildren() {
  if (!existsSync("/proc/self/stat")) return 0;
  const fields = readFileSync("/proc/self/stat", "utf8").split(") ").at(-1).split(" ");
  return (Number(fields[13]) + Number(fields[14])) / 100;
}

/** Returns the rows that `recordTimesAtExit` has written, the most expensive first. */
export function readTimes(record) {
  const text = existsSync(record) ? readFileSync(record, "utf8") : "";
  // The text after the last line break is empty, or is being written.
  const lines = text.split("\n").slice(0, -1);
  return lines.map((line) => JSON.parse(line)).sort((a, b) => b.processor - a.processor);
}

const processorOf = (rows) => rows.reduce((sum, { processor }) => sum + processor, 0);

export function printTimes(rows) {
  const column = (seconds) => `${seconds.toFixed(1)} s`.padStart(10);
  console.log("\n processor      wall  files of the process");
  for (const { processor, wall, files } of rows) console.log(`${column(processor)}${column(wall)}  ${files.join(" ")}`);
  console.log(`${column(processorOf(rows))}${column(process.uptime())}  the whole run`);
}

/** Returns false if the processor time has to fail the run. It is then printed beside the budget, and otherwise only if `isWanted`. */
export function checkBudget(rows, budgetSeconds, isWanted) {
  const seconds = processorOf(rows);
  const isAcceptable = process.env.CI === undefined || seconds <= maxOverrun * budgetSeconds;
  if (isAcceptable && !isWanted) return true;
  const wall = Math.round(process.uptime());
  console.log(`\nProcessor time: ${Math.round(seconds)} s of a budget of ${budgetSeconds} s. Wall time: ${wall} s.`);
  if (seconds <= budgetSeconds) return true;
  console.log(
    "That is over the budget. Unless the machine is slow or busy, find the cause with `npm test -- --times`.",
  );
  if (isAcceptable) return true;
  console.log(
    `In CI, more than ${maxOverrun} times the budget is a failure. Shorten a test, or the list in scripts/tiers.mjs.`,
  );
  return false;
}
