// `npm test -- --times`: each test process records its times when it ends, and the runner prints them all.
import { appendFileSync, existsSync, readFileSync } from "node:fs";

/** Is called in a test process, which runs these files. */
export function recordTimesAtExit(record, files) {
  process.on("exit", () => {
    const { user, system } = process.cpuUsage();
    const processor = (user + system) / 1e6 + secondsOfChildren();
    appendFileSync(record, `${JSON.stringify({ processor, wall: process.uptime(), files })}\n`);
  });
}

/** Only Linux tells this, in hundredths of a second, and only of the children that have ended. */
function secondsOfChildren() {
  if (!existsSync("/proc/self/stat")) return 0;
  const fields = readFileSync("/proc/self/stat", "utf8").split(") ").at(-1).split(" ");
  return (Number(fields[13]) + Number(fields[14])) / 100;
}

export function printTimes(record) {
  const lines = existsSync(record) ? readFileSync(record, "utf8").trim().split("\n") : [];
  const rows = lines.map((line) => JSON.parse(line)).sort((a, b) => b.processor - a.processor);
  const column = (seconds) => `${seconds.toFixed(1)} s`.padStart(10);
  console.log("\n processor      wall  files of the process");
  for (const { processor, wall, files } of rows) console.log(`${column(processor)}${column(wall)}  ${files.join(" ")}`);
  const total = rows.reduce((sum, { processor }) => sum + processor, 0);
  console.log(`${column(total)}${column(process.uptime())}  the whole run`);
}
