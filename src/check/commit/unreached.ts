/** Says what the verdict on a commit needs and the search has not looked at: messages, waits, and effects with other parameters. */
import { fileURLToPath } from "node:url";
import type { CallFrame, FunctionFacts } from "../../async/call-frame.ts";
import { rejected } from "../../async/durable-promise.ts";
import { fileOf } from "../../async/passages.ts";
import { MaceKenError } from "../../base/error.ts";
import { Rejection } from "../../base/rejection.ts";
import { entryOf } from "../../service/message-table.ts";
import { changeOfParameters, parametersOfEffect } from "../../service/parameters.ts";
import type { Deployment, GivenApp } from "../deploy/deployment.ts";
import type { LeftOut, ModelMessage } from "../generate/operations.ts";
import type { SourceLocation } from "../verdict/source-location.ts";
import type { ChangedCode, WaitSite } from "./changed-code.ts";
import type { Scripts } from "./scripts.ts";

/** The lines of the awaits that functions have come past. */
export class PassedAwaits {
  readonly #lines = new Map<FunctionFacts, Set<number>>();

  /** A function that passes an error on, or crashes on a generated value, has not shown what comes after its await. */
  readonly note = ({ $facts, $result: { state, value } }: CallFrame, at: number, ok: boolean): void => {
    if (state === rejected && !(ok && (value instanceof Rejection || value instanceof MaceKenError))) return;
    this.#lines.getOrInsertComputed($facts, () => new Set()).add($facts.lines[at]!);
  };

  *[Symbol.iterator](): Iterator<Omit<SourceLocation, "name">> {
    for (const [facts, lines] of this.#lines)
      for (const line of lines) yield { file: fileOf(facts).replace(/^file:.*/s, (url) => fileURLToPath(url)), line };
  }
}

export function unreachedMessages(messages: readonly ModelMessage[], code: ChangedCode, scripts: Scripts): LeftOut[] {
  return messages.flatMap((message) => {
    const { name, target, method, isForPeers, parameterNames } = message;
    if (isForPeers || scripts.accepted.has(name) || entryOf(target.type, method)!.readOnly === true) return [];
    if (!code.mayStartWork(message) && !code.affects(message)) return [];
    const schemas = parameterNames.map((each) => `SCHEMA.meta({ examples: [${each.replace("?", "").toUpperCase()}] })`);
    const remedy = `. Give values that it accepts, in ${target.type.name}.messages: ${method}: { args: [${schemas.join(", ")}] }`;
    const refusal = scripts.refusals.has(name) ? `: ${scripts.refusals.get(name)}` : "";
    return { what: name, why: `no call was accepted${refusal}${schemas.length === 0 ? "" : remedy}` };
  });
}

export function unreachedWaits(
  waits: readonly WaitSite[],
  awaits: PassedAwaits,
  others: Iterable<SourceLocation>,
  { copy }: Deployment,
): LeftOut[] {
  const isPassed = ({ isAwait, file, firstLine, lastLine }: WaitSite): boolean =>
    [...(isAwait ? awaits : others)].some(
      (each) => each.file === file && each.line >= firstLine && each.line <= lastLine,
    );
  const names = waits.flatMap((wait) =>
    isPassed(wait) ? [] : `the wait of ${wait.title} in ${copy.withoutFolder(wait.file)}:${wait.line}`,
  );
  return Array.from(new Set(names), (what) => ({ what, why: "no run has come past it" }));
}

export function unreachedEffects(apps: readonly GivenApp[], { earlierApps }: Deployment, scripts: Scripts): LeftOut[] {
  return earlierApps.flatMap((old) => {
    const { effects, renamedParameters } = apps.find(({ name }) => name === old.name)!.app;
    return Object.entries(old.app.effects).flatMap(([name, effect]) => {
      if (!Object.hasOwn(effects, name) || scripts.requested.has(name)) return [];
      const [before, now] = [parametersOfEffect(effect), parametersOfEffect(effects[name]!)];
      if (changeOfParameters(before, now, renamedParameters[name]) === undefined) return [];
      return { what: `the effect ${name}`, why: "it has other parameters, and no run has requested it" };
    });
  });
}
