// The tools. Each has a description for the model, a sentence for the user, and an effect of the same name that does the work.
import { isDeepStrictEqual } from "node:util";
import { tool, type InferToolInput } from "ai";
import { effect, Rejection, type EffectContext } from "maceken";
import { z } from "zod";
import * as shop from "./stand-in-shop.ts";

// They have no `execute`, so the SDK leaves their calls to the loop in chat.ts.
export const tools = {
  findOrder: tool({
    description: "Looks up an order by its number",
    inputSchema: z.object({ order: z.number().int() }),
  }),
  refund: tool({
    description: "Pays money for an order back to the customer",
    inputSchema: z.object({ order: z.number().int(), cents: z.number().int().positive() }),
  }),
  sendMail: tool({
    description: "Sends a mail to the customer of an order",
    inputSchema: z.object({ order: z.number().int(), text: z.string() }),
  }),
};

type ToolName = keyof typeof tools;
type Input<Name extends ToolName> = InferToolInput<(typeof tools)[Name]>;

export interface ToolCall {
  readonly toolCallId: string;
  readonly toolName: ToolName;
  /** As the model has written it, before the schema has transformed it. From the second type, `maceken check` makes a valid input. */
  readonly input: object | { order: number; cents: number; text: string };
}

export const needsApproval: ReadonlySet<ToolName> = new Set(["refund"]);
export const onlyReads: ReadonlySet<ToolName> = new Set(["findOrder"]);

const money = new Intl.NumberFormat("en", { style: "currency", currency: "USD" });

/** What the user reads and approves. A sentence must show every input that matters. */
const sentences: { [Name in ToolName]?: (input: Input<Name>) => string } = {
  findOrder: ({ order }) => `Look up order ${order}`,
  refund: ({ order, cents }) => `Refund ${money.format(cents / 100)} for order ${order}`,
  sendMail: ({ order, text }) => `Write to the customer of order ${order}: “${text}”`,
};

/** Undefined if the call does not fit the tool, which a deployment may have changed or removed. */
export function parseInput({ toolName, input }: ToolCall): unknown {
  return (tools[toolName]?.inputSchema as z.ZodType | undefined)?.safeParse(input).data;
}

export function describeCall(call: ToolCall): string {
  const input = parseInput(call);
  const sentence = input === undefined ? undefined : sentences[call.toolName]?.(input as never);
  return sentence ?? `Run ${call.toolName} with ${JSON.stringify(call.input)}`;
}

/** The `details` of a Rejection after which the tool may have done its work. */
export const outcomeUnknown = "outcome unknown";

/** Runs a tool only while the model's call still means what the user has seen. A deployment may come before any try. */
function checked<Shown>(run: (context: EffectContext, input: Shown) => Promise<string>) {
  return async (context: EffectContext, shown: Shown, call: ToolCall): Promise<string> => {
    try {
      if (shown === undefined || !isDeepStrictEqual(parseInput(call), shown))
        throw new Rejection("The tool has changed since it was called, so this call no longer fits it.");
      return await run(context, shown);
    } catch (error) {
      // A refusal of this try says nothing about an earlier one.
      throw error instanceof Rejection && context.mayHaveRun ? new Rejection(error.message, outcomeUnknown) : error;
    }
  };
}

// An effect that a crash interrupts is started again. These are the three ways to make that harmless.
export const toolEffects = {
  // It only reads.
  findOrder: effect(checked((_, { order }: Input<"findOrder">) => shop.findOrder(order)), { timeoutMs: "1 min", tries: 5 }),

  // The other system knows a repetition by its key. Only its answer says whether it has paid, so this asks for a quarter of an hour.
  refund: effect(
    checked(({ idempotencyKey }, { order, cents }: Input<"refund">) => shop.refund(order, cents, idempotencyKey)),
    { timeoutMs: "1 min", maxRetryDelayMs: "1 min", markStarts: true },
  ),

  // The other system takes no key. So the tool never runs twice, and says when it does not know the outcome.
  sendMail: effect(
    checked(async ({ mayHaveRun }, { order, text }: Input<"sendMail">) => {
      if (mayHaveRun) throw new Rejection("Interrupted: the mail may have been sent.");
      return shop.sendMail(order, text);
    }),
    { timeoutMs: "1 min", tries: 1, markStarts: true },
  ),
} satisfies Record<ToolName, unknown>;
