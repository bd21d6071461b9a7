/** A web server in front of a node. It serves a page, sets the cookie of a login, and fails when a test says so. */
import { readFileSync } from "node:fs";
import { request, type IncomingMessage, type ServerResponse } from "node:http";
import { join } from "node:path";
import type { TestContext } from "node:test";
import { repository } from "../lib/consumer-project.ts";
import { until } from "../lib/until.ts";
import { serve } from "./live-harness.ts";

const page = `<!doctype html><body><script type="module">
import { browserClient, loginChanged } from "/browser.js";
window.outcomes = [];
const inWords = (error) => (error ? error.code + (error.certainlyDidNotRun ? " not run" : "") : "done");
const onKept = ({ method, args }, error) => outcomes.push("kept " + (args[0] ?? method) + ": " + inWords(error));
window.connect = (options, url = "/api") => void (window.api = browserClient(url, { onKept, ...options }));
window.changed = () => loginChanged(api);
window.place = (item) =>
  api.desk.place(item).then(() => {}, (error) => error).then((error) => void outcomes.push(item + ": " + inWords(error)));
</script>`;

export class Front {
  url = "";
  /** A number is the status with which it answers instead of the node. */
  fault: "loses answers" | number | undefined;
  /** The page's `maceken/browser`. */
  script = readFileSync(join(repository, "dist/bundle/browser.js"), "utf8");
  /** That of the node. */
  port: number;
  /** It answers 401 to this value of the header `x-login`. */
  revoked: string | undefined;
  #failures = 0;

  private constructor(port: number) {
    this.port = port;
  }

  static async start(t: TestContext, nodeUrl: string): Promise<Front> {
    const front = new Front(Number(new URL(nodeUrl).port));
    front.url = await serve(t, (asked, response) => front.#answer(asked, response));
    return front;
  }

  /** Sets the fault, calls `action`, and waits until a call has met the fault. */
  async failing(fault: Front["fault"], action: () => unknown): Promise<void> {
    const before = this.#failures;
    this.fault = fault;
    await action();
    await until("a call has failed", () => this.#failures > before);
  }

  #answer(asked: IncomingMessage, response: ServerResponse): void {
    const { method, url: path = "", headers } = asked;
    const { fault } = this;
    const fail = (status: number): void => {
      response.writeHead(status).end("not the node");
      if (method === "POST") this.#failures++;
    };
    if (path === "/browser.js") response.setHeader("content-type", "text/javascript").end(this.script);
    else if (path.startsWith("/login/")) response.setHeader("set-cookie", `login=${path.slice(7)}; Path=/`).end();
    else if (!path.startsWith("/api/")) response.setHeader("content-type", "text/html").end(page);
    else if (this.revoked !== undefined && headers["x-login"] === this.revoked) fail(401);
    else if (typeof fault === "number") fail(fault);
    else {
      const passed = request({ host: "127.0.0.1", port: this.port, method, path, headers, agent: false }, (answer) => {
        if (fault === "loses answers") return void answer.resume().on("end", () => fail(502));
        response.writeHead(answer.statusCode!, answer.headers).flushHeaders();
        answer.on("error", () => response.destroy()).pipe(response);
      });
      response.once("close", () => passed.destroy());
      asked.pipe(passed.on("error", () => response.destroy()));
    }
  }
}
