// Prints the record of the long tier as one table, with a row for each folder of test/, and then names the files that have failed.

const columns = ["folder", "files", "passed", "failed", "not run", "tests", "skipped", "processor"];

/** Returns whether all these files have passed. `unitsOf` gives the names under which a file's results are recorded. */
export function printTable(record, files, unitsOf) {
  const resultsOf = (file) => unitsOf(file).map((unit) => record.latest(unit));
  const stateOf = (file) => {
    if (resultsOf(file).some((result) => result?.passed === false)) return "failed";
    return resultsOf(file).includes(undefined) ? "not run" : "passed";
  };
  const rowOf = (name, some) => {
    const results = [...new Set(some.flatMap(resultsOf))].filter((result) => result !== undefined);
    const count = (state) => some.filter((file) => stateOf(file) === state).length;
    const sum = (field) => results.reduce((total, result) => total + result[field], 0);
    const states = ["passed", "failed", "not run"].map(count);
    return [name, some.length, ...states, sum("tests"), sum("skipped"), formatDuration(sum("processor"))];
  };
  const folderOf = (file) => file.split("/")[1].replace(".test.ts", "");
  const inFolder = (folder) => files.filter((file) => folderOf(file) === folder);
  const rows = [...new Set(files.map(folderOf))].map((folder) => rowOf(folder, inFolder(folder)));
  printAligned([columns, ...rows, rowOf("all", files)]);

  const units = files.flatMap(unitsOf);
  const results = record.results.filter((result) => result.units.some((unit) => units.includes(unit)));
  for (const failure of results.filter(({ passed }) => !passed)) {
    const latest = failure.units.map((unit) => record.latest(unit));
    const isRepaired = latest.every(({ passed }) => passed);
    if (isRepaired || latest.includes(failure))
      console.log(
        `${isRepaired ? "Failed, and passed later" : "FAILED"}: ${failure.units.join(" ")}\n  see ${failure.output}`,
      );
  }
  const open = files.filter((file) => stateOf(file) !== "passed").length;
  console.log(`Wall time for this tree, on Node ${process.version}: ${formatDuration(wallSeconds(results))}.`);
  if (open === 0) console.log(`All ${files.length} files have passed.`);
  else
    console.log(`${open} of ${files.length} files have not passed. The same command without --report runs only these.`);
  return open === 0;
}

export function formatDuration(seconds) {
  return seconds < 100 ? `${Math.round(seconds)} s` : `${(seconds / 60).toFixed(1)} min`;
}

/** Each run counts from its start to its last result. */
function wallSeconds(results) {
  const ends = new Map(results.map(({ runStartMs, endMs }) => [runStartMs, endMs]));
  return [...ends].reduce((sum, [startMs, endMs]) => sum + (endMs - startMs) / 1000, 0);
}

function printAligned(rows) {
  const widths = columns.map((_, column) => Math.max(...rows.map((row) => `${row[column]}`.length)));
  const pad = (cell, column) => (column === 0 ? cell.padEnd(widths[0]) : `${cell}`.padStart(widths[column] + 2));
  console.log(`\n${rows.map((row) => row.map(pad).join("")).join("\n")}\n`);
}
