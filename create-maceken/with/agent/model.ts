// The call of the model, as an effect that yields its tokens. MODEL_URL chooses the provider; without it, a stand-in answers.
import { createOpenAICompatible } from "@ai-sdk/openai-compatible";
import { APICallError, streamText, type LanguageModel, type ModelMessage } from "ai";
import { effect, Rejection, type EffectContext } from "maceken";
import { listenOnLoopback, standInModel } from "./stand-in-model.ts";
import { tools, type ToolCall } from "./tools.ts";

const instructions = "You help the support team of a shop. Use the tools, and answer briefly in plain text.";

export interface Reply {
  readonly type: "reply";
  readonly messages: ModelMessage[];
  readonly calls: ToolCall[];
}
/** "again" takes back all text so far. A reply is the last part. */
export type Part = { readonly type: "text"; readonly text: string } | { readonly type: "again" } | Reply;

export const think = effect(
  async function* ({ signal, last }: EffectContext<Part>, _user: string, history: ModelMessage[]): AsyncGenerator<Part> {
    // `last` is the last part of an earlier try, which has failed or was killed.
    if (last?.type === "reply") return;
    // A model cannot continue where it was. The old text stays on the page until the new one begins.
    let hasOldText = last !== undefined;
    for await (const part of ask(await chooseModel(), history, signal)) {
      if (hasOldText) yield { type: "again" };
      hasOldText = false;
      yield part;
    }
  },
  {
    tries: 5,
    retryDelayMs: "1 s",
    timeoutMs: "3 min", // for each part, and not for the whole answer
    concurrency: 200,
    perKey: { key: (user) => user, concurrency: 4 }, // one user cannot take all places
  },
);

async function* ask(model: LanguageModel, messages: ModelMessage[], abortSignal: AbortSignal): AsyncGenerator<Part> {
  // The node repeats failed calls and reports their errors, so the SDK does neither.
  const result = streamText({ model, instructions, tools, messages, abortSignal, maxRetries: 0, onError() {} });
  const calls: ToolCall[] = [];
  for await (const part of result.stream) {
    if (part.type === "error") throw errorForNode(part.error);
    if (part.type === "text-delta") yield { type: "text", text: part.text };
    // The SDK itself answers a call of an unknown tool, or with invalid input. It marks these as dynamic.
    if (part.type === "tool-call" && !part.dynamic)
      calls.push({ toolCallId: part.toolCallId, toolName: part.toolName, input: part.input });
  }
  abortSignal.throwIfAborted();
  yield { type: "reply", messages: await result.responseMessages, calls };
}

/** The node does not repeat a Rejection, and it waits for `retryAfterMs` before it repeats another error. */
function errorForNode(error: unknown): unknown {
  if (!APICallError.isInstance(error)) return error;
  const status = error.statusCode ?? 0;
  if (status >= 400 && !error.isRetryable) return new Rejection(`status ${status}: ${error.message}`);
  const seconds = Number(error.responseHeaders?.["retry-after"]);
  return seconds > 0 ? Object.assign(error, { retryAfterMs: seconds * 1_000 }) : error;
}

let standIn: Promise<string> | undefined;

/** For a provider's own package, return its model here, such as `anthropic("NAME")`, and change `modelLabel`. */
async function chooseModel(): Promise<LanguageModel> {
  const provider = readProvider();
  if (provider !== undefined) return createOpenAICompatible(provider)(provider.model);
  standIn ??= listenOnLoopback(standInModel());
  return createOpenAICompatible({ name: "stand-in", baseURL: await standIn })("stand-in");
}

/** The model and its provider, for people. Null for the stand-in. */
export function modelLabel(): string | null {
  const provider = readProvider();
  return provider === undefined ? null : `${provider.model} at ${new URL(provider.baseURL).host}`;
}

/** The key stays in this process. It is in no field and no argument, because the node would store it. */
function readProvider() {
  const setting = process.env["MODEL_URL"];
  if (!setting) return undefined;
  const url = URL.canParse(setting) ? new URL(setting) : undefined;
  const model = url?.searchParams.get("model");
  if (!url?.protocol.startsWith("http") || !model)
    throw new Rejection("MODEL_URL must have the form https://KEY@HOST/PATH?model=NAME");
  return { name: "provider", baseURL: url.origin + url.pathname, apiKey: decodeURIComponent(url.username), model };
}
