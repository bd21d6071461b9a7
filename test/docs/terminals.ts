/** The terminals in which a reader types the commands of a page. */
import { type ChildProcess, execFile, spawn } from "node:child_process";

// Under this variable, Node's runner would take itself for a test file.
const { NODE_TEST_CONTEXT: _, ...env } = process.env;

/** A command that goes on until somebody presses Ctrl-C. */
export interface Terminal {
  readonly process: ChildProcess;
  readonly ended: Promise<void>;
  said: string;
}

export function openTerminal(cwd: string, command: string): Terminal {
  const shell = spawn("bash", ["-c", `exec ${command}`], {
    cwd,
    env,
    stdio: ["ignore", "pipe", "pipe"],
    detached: true,
  });
  const ended = new Promise<void>((resolve) => shell.once("close", () => resolve()));
  const terminal: Terminal = { process: shell, ended, said: "" };
  for (const stream of [shell.stdout, shell.stderr])
    stream.on("data", (bytes: Buffer) => (terminal.said += String(bytes)));
  return terminal;
}

/** Like Ctrl-C, the signal goes to all processes of a terminal, which are a group. */
export async function closeTerminals(terminals: Set<Terminal>, signal: NodeJS.Signals): Promise<void> {
  for (const { process: shell, ended } of terminals) {
    if (shell.exitCode === null && shell.signalCode === null) process.kill(-shell.pid!, signal);
    await ended;
  }
  terminals.clear();
}

export function runCommand(cwd: string, command: string): Promise<{ output: string; hasFailed: boolean }> {
  return new Promise((resolve) =>
    execFile("bash", ["-c", command], { cwd, env }, (error, stdout, stderr) =>
      resolve({ output: stdout + stderr, hasFailed: error !== null }),
    ),
  );
}

/** The commands of a block, each on one line, with its expected output behind ` # `. */
export function commandLines(block: string): string[] {
  return block
    .replaceAll(/\\\n */g, "")
    .replaceAll("\n# ", " # ")
    .trimEnd()
    .split("\n");
}

/** Whether an output has this text, in which `…` stands for anything. */
export function has(output: string, expected: string): boolean {
  let at = 0;
  for (const part of expected.split("…").map((each) => each.trim())) {
    at = output.indexOf(part, at);
    if (at < 0) return false;
    at += part.length;
  }
  return true;
}
