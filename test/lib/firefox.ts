/** Firefox without a window, driven over Marionette, its own protocol for tests: needs no package. It is the one that $FIREFOX names, or one with a usual name. */
import { spawn, spawnSync, type ChildProcess } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { connect, type Socket } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { freePorts } from "./free-ports.ts";
import { until } from "./until.ts";

/** Undefined when there is none. */
export function findFirefox(): string | undefined {
  return [process.env["FIREFOX"], "firefox-esr", "firefox"].find(
    (name) => name !== undefined && spawnSync(name, ["--version"], { stdio: "ignore", timeout: 20_000 }).status === 0,
  );
}

/** It contacts no servers by itself. */
const atHome = {
  "network.dns.disabled": true,
  "network.trr.mode": 5,
  "network.captive-portal-service.enabled": false,
  "network.connectivity-service.enabled": false,
};

type Answer = [kind: 1, id: number, error: { message: string } | null, result: { value?: unknown }];

export class Firefox {
  readonly #child: ChildProcess;
  readonly #profile: string;
  readonly #socket: Socket;
  readonly #waiting = new Map<number, (answer: Answer) => void>();
  #last = 0;

  private constructor(child: ChildProcess, profile: string, socket: Socket) {
    this.#child = child;
    this.#profile = profile;
    this.#socket = socket;
    // Each message is LENGTH:JSON.
    let rest = Buffer.alloc(0);
    socket.on("error", () => {});
    socket.on("data", (piece: Buffer) => {
      rest = Buffer.concat([rest, piece]);
      for (let colon; (colon = rest.indexOf(":")) > 0;) {
        const end = colon + 1 + Number(rest.toString("latin1", 0, colon));
        if (rest.length < end) return;
        const answer = JSON.parse(rest.toString("utf8", colon + 1, end)) as Answer;
        rest = rest.subarray(end);
        this.#waiting.get(answer[1])?.(answer);
      }
    });
  }

  static async start(program: string): Promise<Firefox> {
    const profile = mkdtempSync(join(tmpdir(), "maceken-firefox-"));
    const [port] = await freePorts(1);
    writeFileSync(
      join(profile, "user.js"),
      Object.entries({ ...atHome, "marionette.port": port })
        .map(([name, value]) => `user_pref("${name}", ${value});\n`)
        .join(""),
    );
    const child = spawn(program, ["--headless", "--marionette", "--no-remote", "--profile", profile], {
      stdio: "ignore",
      // Its processes are a group of their own, which can be suspended.
      detached: true,
      env: { ...process.env, HOME: profile },
    });
    let socket!: Socket;
    const connects = (): Promise<unknown> => once((socket = connect(port!, "127.0.0.1")), "data").catch(() => false);
    await until("Firefox listens", connects).catch((error: unknown) => {
      child.kill("SIGKILL");
      throw error;
    });
    const firefox = new Firefox(child, profile, socket);
    await firefox.#ask("WebDriver:NewSession", {});
    return firefox;
  }

  #ask(command: string, parameters: object): Promise<unknown> {
    const text = JSON.stringify([0, ++this.#last, command, parameters]);
    this.#socket.write(`${Buffer.byteLength(text)}:${text}`);
    return new Promise((resolve, reject) => {
      this.#waiting.set(this.#last, ([, , error, result]) =>
        error === null ? resolve(result.value) : reject(new Error(`${command}: ${error.message}`)),
      );
    });
  }

  async visit(url: string): Promise<void> {
    await this.#ask("WebDriver:Navigate", { url });
  }

  /** The value of an expression in the page. */
  evaluate<T>(expression: string): Promise<T> {
    return this.#ask("WebDriver:ExecuteScript", {
      script: "return window.eval(arguments[0])",
      args: [expression],
    }) as Promise<T>;
  }

  /** No code of the page runs until `whileFrozen` is done. */
  async freeze(whileFrozen: () => Promise<void>): Promise<void> {
    process.kill(-this.#child.pid!, "SIGSTOP");
    await whileFrozen().finally(() => process.kill(-this.#child.pid!, "SIGCONT"));
  }

  async close(): Promise<void> {
    this.#socket.destroy();
    process.kill(-this.#child.pid!, "SIGKILL");
    await once(this.#child, "exit");
    rmSync(this.#profile, { recursive: true, force: true, maxRetries: 20 });
  }
}
