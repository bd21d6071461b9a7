// The call of the model, as an effect that yields its tokens. MODEL_URL chooses the provider; without it, a stand-in answers.
import { createOpenAICompatible } from "@ai-sdk/openai-compatible";
import { APICallError, asSchema, jsonSchema, streamText, type LanguageModel, type ModelMessage, type ToolSet } from "ai";
import { effect, Rejection, retryAfterMs, type EffectContext } from "maceken";
import { messagesFor, sizeOf, type Limits } from "./history.ts";
import { listenOnLoopback, standInModel } from "./stand-in-model.ts";
import { tools, type ToolCall } from "./tools.ts";

const instructions = "You help the support team of a shop. Use the tools, and answer briefly. You may use Markdown.";

export interface Reply {
  readonly type: "reply";
  readonly messages: ModelMessage[];
  readonly calls: ToolCall[];
}
/** "waiting" says why nothing comes, or with an empty text that the model is alive. "again" takes back all text so far. A reply is the last part. */
export type Part = { readonly type: "text" | "reasoning" | "waiting"; readonly text: string } | { readonly type: "again" } | Reply;

export const think = effect(
  async function* ({ signal, last }: EffectContext<Part>, _user: string, history: ModelMessage[]): AsyncGenerator<Part> {
    // `last` is the last part of an earlier try, which has failed or was killed.
    if (last?.type === "reply") return;
    // A model cannot continue where it was. The old text stays on the page until the new one begins.
    let hasOldText = last !== undefined;
    const model = await chooseModel();
    let limits: Limits | undefined = { maxCharacters: 200_000, hasReasoning: true };
    while (true) {
      try {
        for await (const part of ask(model, messagesFor(history, limits), signal)) {
          if (hasOldText && part.type !== "waiting") {
            yield { type: "again" };
            hasOldText = false;
          }
          yield part;
        }
        return;
      } catch (error) {
        if (error instanceof Rejection || signal.aborted) throw error;
        const { reason, isRefusal, isFinal, waitMs } = readError(error);
        limits = isRefusal ? lessThan(limits, history, reason) : undefined;
        hasOldText = true;
        if (limits !== undefined) continue;
        // The node does not repeat a Rejection, and it waits for `retryAfterMs` before it repeats another error.
        if (isRefusal || isFinal) throw new Rejection(reason);
        const wait = waitMs > 90_000 ? `in ${Math.round(waitMs / 60_000)} minutes` : "shortly";
        yield { type: "waiting", text: `The assistant is not available. It will be asked again ${wait}.` };
        throw Object.assign(new Error(reason), waitMs > 0 && { retryAfterMs: waitMs });
      }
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

/** The SDK checks each input, but passes it on as the model has written it, so that tools.ts can check it again. */
const toolsForModel: ToolSet = {};
for (const [name, tool] of Object.entries(tools)) {
  const schema = asSchema<unknown>(tool.inputSchema);
  const validate = async (value: unknown) => ({ ...(await schema.validate!(value)), value });
  toolsForModel[name] = { description: tool.description, inputSchema: jsonSchema(() => schema.jsonSchema, { validate }) } as ToolSet[string];
}

async function* ask(model: LanguageModel, messages: ModelMessage[], abortSignal: AbortSignal): AsyncGenerator<Part> {
  // The node repeats failed calls and reports their errors, so the SDK does neither.
  const settings = { maxRetries: 0, onError() {}, include: { rawChunks: true } };
  const result = streamText({ model, instructions, tools: toolsForModel, messages, abortSignal, ...settings });
  const calls: ToolCall[] = [];
  let aliveAt = 0;
  for await (const part of result.stream) {
    if (part.type === "error") throw part.error;
    if (part.type === "text-delta") yield { type: "text", text: part.text };
    if (part.type === "reasoning-delta") yield { type: "reasoning", text: part.text };
    // Anything else that arrives, such as the long input of a tool, also shows that the model is not silent.
    if (part.type === "raw" && performance.now() > aliveAt + 1_000) {
      aliveAt = performance.now();
      yield { type: "waiting", text: "" };
    }
    // The SDK itself answers a call of an unknown tool, or with invalid input. It marks these as dynamic.
    if (part.type === "tool-call" && !part.dynamic)
      calls.push({ toolCallId: part.toolCallId, toolName: part.toolName, input: part.input } as ToolCall);
  }
  abortSignal.throwIfAborted();
  // No call of an unfinished answer may run.
  const end = await result.finishReason;
  if (end === "length") throw new Rejection("the answer was cut off at its limit of length");
  if (end === "content-filter") throw new Rejection("the provider's content filter has stopped the answer");
  if (end !== "stop" && end !== "tool-calls") throw new Rejection(`the answer has ended early (${await result.rawFinishReason})`);
  yield { type: "reply", messages: await result.responseMessages, calls };
}

/** `isRefusal`: the provider may accept other messages. `isFinal`: another try would fail too. */
function readError(error: unknown) {
  const call = APICallError.isInstance(error) ? error : undefined;
  const status = call?.statusCode ?? 0;
  // The SDK understands only errors of OpenAI's shape, and an error in a stream need not be an Error.
  const body = call?.data === undefined ? call?.responseBody : undefined;
  const said = /"message":\s*"([^"\\]+)"/.exec(body ?? "")?.[1] || body || ((error as Error | null)?.message ?? JSON.stringify(error));
  const reason = (status >= 400 ? `status ${status}: ${said}` : said).slice(0, 1_000);
  const isRefusal = [400, 413, 422].includes(status) || /context.(length|size|window)|prompt is too long/i.test(reason);
  const isFinal = (status >= 400 && !call!.isRetryable) || /insufficient_quota/.test(call?.responseBody ?? "");
  return { reason, isRefusal, isFinal, waitMs: retryAfterMs(call?.responseHeaders?.["retry-after"]) };
}

/** The limits for the next request after a refusal. Undefined if there is nothing more to leave out. */
function lessThan(limits: Limits, history: ModelMessage[], reason: string): Limits | undefined {
  const size = sizeOf(messagesFor(history, limits));
  const choices = [{ ...limits, maxCharacters: size / 2 }, { ...limits, hasReasoning: false }];
  if (/reasoning|thinking/i.test(reason)) choices.reverse();
  return choices.find((choice) => sizeOf(messagesFor(history, choice)) < size);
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
  url.searchParams.delete("model");
  const queryParams = Object.fromEntries(url.searchParams); // such as api-version
  return { name: "provider", baseURL: url.origin + url.pathname, apiKey: decodeURIComponent(url.username), queryParams, model };
}
