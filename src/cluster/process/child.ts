/** One child process: its messages, its output, its stop and its end. supervisor.ts decides when another one starts. */
import { type ChildProcess, fork } from "node:child_process";
import { createInterface } from "node:readline";
import type { SocketHandle } from "../../node/server/socket-internals.ts";

/**
 * The wait for a child's last messages is limited, because a program that the child has started may keep its channel
 * and output open for ever.
 */
const lastMessagesMs = 500;

/** The settings that a child inherits from this process by default. */
export interface ChildRuntime {
  readonly execPath: string;
  readonly execArgv: readonly string[];
  readonly cwd: string;
  readonly env: NodeJS.ProcessEnv;
}

export interface ChildOptions<Received> {
  /** The path of the child's module. */
  readonly module: string;
  readonly args: readonly string[];
  readonly runtime?: ChildRuntime | undefined;
  /** Additional environment variables. */
  readonly env?: NodeJS.ProcessEnv;
  /** A function gets each line of stdout and stderr. "errors" discards stdout. */
  readonly output: "inherit" | "errors" | ((line: string) => void);
  onMessage(message: Received, handle: SocketHandle | undefined): void;
  /** Called once, after the last message and the last line. */
  onEnd(end: ChildEnd): void;
}

export interface ChildEnd {
  /** The exit code; 128 + N after signal N. */
  readonly code: number;
  readonly signal: NodeJS.Signals | null;
  /** The end as notes describe it, such as "was killed (SIGKILL)". */
  readonly how: string;
}

const living = new Set<ChildProcess>();
// A parent exits before its children only if it has to end at once.
process.on("exit", () => {
  for (const child of living) child.kill("SIGKILL");
});

export class Child<Sent, Received> {
  readonly ended: Promise<ChildEnd>;
  readonly #process: ChildProcess;

  constructor({ module, args, runtime, env: more, output, onMessage, onEnd }: ChildOptions<Received>) {
    const { execPath, execArgv, env } = runtime ?? process;
    const isInspected = [...execArgv, env["NODE_OPTIONS"] ?? ""].some((text) => text.includes("--inspect"));
    const stderr = typeof output === "function" ? "pipe" : "inherit";
    const child = fork(module, args, {
      execPath,
      execArgv: isInspected ? [...execArgv, "--inspect-port=0"] : [...execArgv],
      cwd: runtime?.cwd,
      env: { ...env, ...more },
      stdio: ["ignore", output === "errors" ? "ignore" : stderr, stderr, "ipc"],
    });
    this.#process = child;
    living.add(child);
    if (typeof output === "function")
      for (const input of [child.stdout, child.stderr]) if (input) createInterface({ input }).on("line", output);
    child.on("message", (message, handle) => onMessage(message as Received, handle as unknown as SocketHandle));
    this.ended = endOf(child).then((end) => {
      living.delete(child);
      onEnd(end);
      return end;
    });
  }

  get pid(): number | undefined {
    return this.#process.pid;
  }

  get isConnected(): boolean {
    return this.#process.connected;
  }

  /** Sends a message and ignores errors, because the process may end at any moment. */
  send(message: Sent, handle?: SocketHandle): void {
    if (this.#process.connected) this.#process.send(message as never, handle as never, () => {});
  }

  /** Sends the message that asks the process to stop, and kills it after the timeout, which loses nothing. */
  stop(message: Sent, timeoutMs: number): void {
    const timer = setTimeout(() => this.kill(), timeoutMs);
    void this.ended.then(() => clearTimeout(timer));
    this.send(message);
  }

  kill(): void {
    this.#process.kill("SIGKILL");
  }
}

function endOf(child: ChildProcess): Promise<ChildEnd> {
  return new Promise((resolve) => {
    child.on("error", ({ message }) => {
      if (child.pid === undefined) resolve({ code: 1, signal: null, how: `could not be started (${message})` });
    });
    child.once("exit", (code, signal) => {
      const end = (): void => resolve(describeEnd(code, signal));
      if (!child.connected && child.stdout === null) return end();
      child.once(child.stdout === null ? "disconnect" : "close", end);
      setTimeout(end, lastMessagesMs);
    });
  });
}

function describeEnd(code: number | null, signal: NodeJS.Signals | null): ChildEnd {
  if (signal === null) return { code: code!, signal, how: `has ended with exit code ${code}` };
  const number = process.getBuiltinModule("node:os").constants.signals[signal];
  return { code: 128 + number, signal, how: `was killed (${signal})` };
}
