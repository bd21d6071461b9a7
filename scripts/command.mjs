// `node scripts/command.mjs campaign|bench|example [NAME] [ARGUMENT…]`: finds a program in commands.mjs, and starts it as run.mjs does.
import { commands } from "./commands.mjs";

const [command, ...args] = process.argv.slice(2);
const { about, programs, withoutName, prefix = "" } = commands[command];
const hasName = args.length > 0 && !args[0].startsWith("-");
const file = hasName ? fileOf(args.shift()) : withoutName;

if (!hasName && args.includes("--help")) {
  console.log(`${usage()}\n`);
  // Otherwise the program adds its own options.
  if (file === undefined) process.exit(0);
}
if (file === undefined) refuse("A name must come first.");
process.argv.splice(2, Infinity, file, ...args);
await import("./run.mjs");

function fileOf(given) {
  const program = programs.find(([name]) => given === name || given === prefix + name);
  return program?.[1] ?? refuse(`There is no ${JSON.stringify(given)}.`);
}

function usage() {
  const width = Math.max(...programs.map(([name]) => name.length)) + 2;
  return [
    `npm run ${command} -- NAME [OPTIONS]`,
    about,
    programs.map(([name, , what]) => `  ${name.padEnd(width)}${what}`).join("\n"),
    `npm run ${command} -- NAME --help lists the options of one.`,
  ].join("\n\n");
}

function refuse(why) {
  console.error(`${why}\n\n${usage()}`);
  process.exit(2);
}
