// Runs command lines one after the other in one process, each by main.js as if Node had started it. A line `\0EXIT CODE\n` ends the output of
// each, on stdout and stderr.
const main = new URL("../../dist/bundle/main.js", import.meta.url).href;
let runs = 0;
// The last thing that main.js does.
process.exit = () => {};
process.on("message", async (args) => {
  process.argv.splice(2, Infinity, ...args);
  await import(`${main}?${++runs}`);
  // Streams wait for a pipe that a long output has filled.
  for (const output of [process.stdout, process.stderr]) output.write(`\0${process.exitCode}\n`);
});
