// A STAND-IN for a language model. It understands nothing: it looks for a few words, and streams prepared text in OpenAI's protocol.
import { randomUUID } from "node:crypto";
import { once } from "node:events";
import { createServer, type RequestListener } from "node:http";
import type { AddressInfo } from "node:net";
import { json } from "node:stream/consumers";
import { setTimeout as sleep } from "node:timers/promises";

export interface Request {
  readonly model: string;
  readonly messages: readonly { readonly role: string; readonly content: string }[];
}
export interface Answer {
  readonly text: string;
  readonly call?: { readonly name: string; readonly input: object };
}

const openings = ["Gladly.", "Of course.", "Certainly.", "Here you are."];
const explanation = `I am not a language model, but a script that stands in for one, so this is **all** that I can say.

Each of these words was written to disk before you saw it. Reload the page now, and the answer goes on. Kill the server, and the chat is still there when it comes back. A model cannot continue in the middle of a sentence, so it is asked again, and the new answer replaces this one. The two are never mixed.

I also react to the words \`order\`, \`refund\` and \`mail\`. A refund waits for your approval for as long as you like, and is paid once, whenever you kill the server.`;

export function preparedAnswer({ messages }: Request): Answer {
  const { role, content } = messages.at(-1)!;
  if (role === "tool") return { text: `The tool says: ${content}` };
  const order = Number(/\d{1,9}/.exec(content)?.[0] ?? 17);
  if (/refund/i.test(content))
    return { text: "I will refund it, if you agree.", call: { name: "refund", input: { order, cents: 2400 } } };
  if (/mail/i.test(content))
    return { text: "I will write to them.", call: { name: "sendMail", input: { order, text: "We are sorry." } } };
  if (/order/i.test(content)) return { text: "I will look it up.", call: { name: "findOrder", input: { order } } };
  // Like a real model, it does not say the same each time.
  return { text: `${openings[Math.floor(Math.random() * openings.length)]} ${explanation}` };
}

/** `pause` is awaited before each word. */
export function standInModel(answerTo = preparedAnswer, pause = (): Promise<unknown> => sleep(60)): RequestListener {
  return async (request, response) => {
    const send = (delta: object, reason: string | null = null): void =>
      void response.write(`data: ${JSON.stringify({ choices: [{ index: 0, delta, finish_reason: reason }] })}\n\n`);
    try {
      const { text, call } = answerTo((await json(request)) as Request);
      response.writeHead(200, { "content-type": "text/event-stream" });
      for (const word of text.match(/\S+\s*/g) ?? []) {
        await pause();
        if (response.destroyed) return;
        send({ content: word });
      }
      if (call !== undefined) {
        const called = { name: call.name, arguments: JSON.stringify(call.input) };
        send({ tool_calls: [{ index: 0, id: randomUUID(), type: "function", function: called }] });
      }
      send({}, call === undefined ? "stop" : "tool_calls");
      response.end("data: [DONE]\n\n");
    } catch {
      response.destroy(); // the caller has gone, or speaks another protocol
    }
  };
}

/** Returns the server's URL. Only this machine can reach it, and it does not keep the process alive. */
export async function listenOnLoopback(listener: RequestListener): Promise<string> {
  const server = createServer(listener).listen(0, "127.0.0.1").unref();
  await once(server, "listening");
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}/v1`;
}
