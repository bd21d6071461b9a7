// The report of a run with several processes: a line for each that passes, the whole output of each that fails, and the counts.
import { countIn, Pool, progressLine } from "./pool.mjs";

/** `groups` has the `files` of each process, and a `title` for them. Returns the exit code, and the line with the counts. */
export async function runCalmly(processes, groups) {
  const jobs = groups.map((group, index) => ({ ...group, output: processes.pathOf(`${index}.log`) }));
  const total = { ended: 0, passed: 0, failed: 0, skipped: 0 };
  const failedTitles = [];
  console.log(`Running ${groups.flatMap(({ files }) => files).length} test files in ${groups.length} processes.`);
  const ticker = startTicker(() => `${total.ended} of ${jobs.length} processes have ended`);
  const stopCode = await new Pool(processes).run(jobs, ({ title }, result) => {
    const { passed, report } = result;
    total.ended++;
    // One test of each process only loads its files.
    total.passed += Math.max(0, countIn(report, "pass") - 1);
    total.skipped += countIn(report, "skipped");
    // A process may also fail outside of its tests, or die before its summary.
    if (!passed) total.failed += Math.max(1, countIn(report, "fail") + countIn(report, "cancelled"));
    if (!passed) failedTitles.push(title);
    ticker.clear();
    console.log(progressLine(total.ended, jobs.length, result, title));
    if (!passed) console.log(`\n${report}`);
  });
  ticker.stop();
  if (total.skipped > 0) console.log(`\nSkipped tests: ${total.skipped}`);
  if (failedTitles.length > 0) console.log(`\nFAILED, with the output above:\n  ${failedTitles.join("\n  ")}`);
  return { status: stopCode ?? (total.failed > 0 ? 1 : 0), counts: `${total.passed} passed, ${total.failed} failed` };
}

/** In a terminal, the last line shows that the run goes on. */
function startTicker(describe) {
  if (!process.stdout.isTTY) return { clear() {}, stop() {} };
  const clear = () => process.stdout.write("\r\x1b[K");
  const timer = setInterval(
    () => process.stdout.write(`\r${describe()}, after ${Math.round(process.uptime())} s`),
    1_000,
  );
  const stop = () => {
    clearInterval(timer);
    clear();
  };
  return { clear, stop };
}
