/** A client that waits for a server which is starting. */
import { connect } from "node:net";
import { pause } from "./case.ts";

const answerWithinMs = 30_000;

/** Knocks until the request is answered with 200; gives the answer's body. */
export async function firstAnswer(port: number, path: string, body: string): Promise<string> {
  const until = performance.now() + answerWithinMs;
  while (performance.now() < until) {
    const answer = await ask(port, path, body);
    if (answer !== undefined) return answer;
    await pause(2);
  }
  throw new Error(`no answer within ${answerWithinMs} ms`);
}

function ask(port: number, path: string, body: string): Promise<string | undefined> {
  return new Promise((resolve) => {
    const socket = connect({ host: "127.0.0.1", port, noDelay: true });
    socket.setTimeout(5000, () => socket.destroy());
    const head = [
      `POST ${path} HTTP/1.1`,
      "host: localhost",
      "content-type: application/json",
      `content-length: ${body.length}`,
      "connection: close",
    ];
    socket.once("connect", () => socket.write(`${head.join("\r\n")}\r\n\r\n${body}`));
    socket.once("data", (data: Buffer) => {
      const [top = "", content = ""] = data.toString("latin1").split("\r\n\r\n");
      resolve(top.startsWith("HTTP/1.1 200") ? content : undefined);
      socket.destroy();
    });
    socket.on("error", () => {});
    socket.once("close", () => resolve(undefined));
  });
}
