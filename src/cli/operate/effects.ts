/** `maceken effects`: lists outside effects that have not succeeded, tries them again or gives them up. */
import type { EffectAnswer, PauseAnswer } from "../../node/operators/effect-commands.ts";
import type { EffectReport, EffectReports } from "../../observe/state/effects.ts";
import { visibleLine } from "../../base/visible-text.ts";
import { ask, operate, whether } from "./ask.ts";
import type { CommandInput, CommandSpec } from "../command/command.ts";
import { exitCode } from "../command/exit-codes.ts";
import { print, printJson, table } from "../command/output.ts";
import { usage, wholeNumber } from "../command/parse.ts";

export const command: CommandSpec = {
  name: "effects",
  summary: "list, retry, drop or pause outside effects",
  description: [
    "`ls` lists the effects that wait, run or have failed at every try; not those whose failure the program has been told of.",
    "`retry` tries an effect again at once, as often as the first time and with the same idempotency key. `drop` gives it up:",
    "the call that waits for it gets an error. It may have happened all the same. Both need either IDs, --effect or --all.",
    "`pause` holds back all effects of a name, over restarts and upgrades, until `resume`: while a mail provider is down, for",
    "instance. Tries under way may finish, and calls that wait no longer than some time still end then.",
    "All this also works when the node is not running: effects are then tried, and calls get the error, when it starts.",
  ].join("\n"),
  arguments: [
    { name: "ACTION", choices: ["ls", "retry", "drop", "pause", "resume"], help: "ls, retry, drop, pause or resume" },
    { name: "DIR", help: "the data directory" },
    {
      name: "ID",
      optional: true,
      multiple: true,
      help: "numbers of effects, as shown by ls; with pause and resume, names",
    },
  ],
  options: {
    effect: { type: "string", value: "NAME", help: "all effects of this name" },
    all: {
      type: "boolean",
      help: "all effects; with retry, those that have failed; with resume, those that are paused",
    },
    json: { type: "boolean", help: "print JSON" },
  },
  example: "maceken effects retry ./shop-data --effect sendMail",
  run,
};

/** The size of a request to a node is limited. */
const idsAtOnce = 1_000;

async function run(input: CommandInput): Promise<number> {
  const directory = input.arguments["DIR"]!;
  const action = input.arguments["ACTION"] as "ls" | "retry" | "drop" | "pause" | "resume";
  if (action === "pause" || action === "resume") return await pause(directory, action, input);
  const ids = input.lists["ID"]!.map((text) => wholeNumber(command, "ID", text, { least: 0 }));
  const name = input.values["effect"];
  const said = [ids.length > 0, name !== undefined, input.flags["all"] === true].filter(Boolean).length;
  if (said > 1) throw usage(command, "IDs, --effect and --all exclude each other");
  if (said === 0 && action !== "ls")
    throw usage(command, `effects ${action} needs the ID of an effect, --effect NAME or --all`);
  const isJson = input.flags["json"] === true;
  if (action === "ls") {
    let paused: readonly string[] = [];
    const listed = await list(async (request) => {
      const { answer } = await ask<EffectReports>(directory, request);
      paused = answer.paused ?? [];
      return answer;
    }, name);
    const shown = listed.filter(({ id }) => ids.length === 0 || ids.includes(id));
    if (isJson) await printJson(shown);
    else {
      const calls = ids.length === 0 ? "" : callsText(shown);
      const named = paused.filter((each) => name === undefined || each === name);
      const note = named.length === 0 ? "" : `paused until \`effects resume\`: ${named.map(visibleLine).join(", ")}\n`;
      await print(`${shown.length === 0 ? "no effects\n" : listText(shown)}${calls}${note}`);
    }
    return exitCode.ok;
  }
  const sum = { done: 0, underWay: 0, cannotRun: 0 };
  const { running } = await operate(directory, async (order) => {
    const chosen = ids.length > 0 ? ids : (await list(order, name)).filter(isMeant(action)).map(({ id }) => id);
    for (let i = 0; i < chosen.length; i += idsAtOnce) {
      const some = { command: `effects ${action}`, ids: chosen.slice(i, i + idsAtOnce) } as const;
      const answer = await order<EffectAnswer>(ids.length > 0 ? some : { ...some, all: true });
      for (const key of ["done", "underWay", "cannotRun"] as const) sum[key] += answer[key];
    }
  });
  if (isJson) await printJson({ action, ...sum, ...whether(running) });
  else await print(doneText(action, sum, running));
  return exitCode.ok;
}

async function pause(directory: string, action: "pause" | "resume", input: CommandInput): Promise<number> {
  const given = input.lists["ID"]!;
  const option = input.values["effect"];
  const isAll = input.flags["all"] === true;
  if ([given.length > 0, option !== undefined, isAll].filter(Boolean).length !== 1 || (isAll && action === "pause"))
    throw usage(command, `effects ${action} needs the name of an effect${action === "resume" ? ", or --all" : ""}`);
  const names = option === undefined ? given : [option];
  const { result, running } = await operate(directory, (order) =>
    order<PauseAnswer>({ command: `effects ${action}`, names }),
  );
  const { changed } = result;
  if (input.flags["json"] === true) await printJson({ action, changed, ...whether(running) });
  else await print(pauseText(action, names, changed));
  return exitCode.ok;
}

function pauseText(action: "pause" | "resume", names: readonly string[], changed: readonly string[]): string {
  const [done, before] = action === "pause" ? ["is paused", "was paused before"] : ["goes on", "was not paused"];
  const all = [...new Set([...names, ...changed])];
  const lines = all.map((name) => `${visibleLine(name)} ${changed.includes(name) ? done : before}\n`);
  return lines.join("") || "no effect is paused\n";
}

/** Without IDs, `retry` means the effects that failed, at their last try or at every one, or that may have. */
function isMeant(action: "retry" | "drop"): (effect: EffectReport) => boolean {
  return ({ state, tries, nextTry }) =>
    action === "drop" || state === "failed" || nextTry !== undefined || tries === null;
}

async function list(
  ask: (request: { readonly command: "effects ls"; readonly after: number }) => Promise<EffectReports>,
  name: string | undefined,
): Promise<EffectReport[]> {
  const effects: EffectReport[] = [];
  for (let more = true, after = 0; more; after = effects.at(-1)?.id ?? 0) {
    const answer = await ask({ command: "effects ls", after });
    effects.push(...answer.effects);
    more = answer.more;
  }
  return name === undefined ? effects : effects.filter(({ effect }) => effect === name);
}

function listText(effects: readonly EffectReport[]): string {
  return table(
    ["ID", "EFFECT", "SERVICE", "STATE", "SINCE", "TRIES", "NEXT TRY", "KEY", "ERROR"],
    effects.map(({ id, what, service, state, paused, since, tries, nextTry, key, error }) => [
      id,
      what,
      service ?? "-",
      paused === true && state === "waits" ? "paused" : state,
      since ?? "-",
      tries ?? "-",
      nextTry ?? "-",
      key,
      error ?? "-",
    ]),
  );
}

/** Where the effects have failed. The list has no room for it. */
function callsText(effects: readonly EffectReport[]): string {
  return effects
    .filter(({ stack }) => stack !== undefined)
    .map(
      ({ id, error = "", stack }) => `\n${id}  ${[visibleLine(error), ...stack!.map(visibleLine)].join("\n      ")}\n`,
    )
    .join("");
}

function doneText(action: "retry" | "drop", { done, underWay, cannotRun }: EffectAnswer, running: boolean): string {
  const atStart = running ? "" : " when the node starts";
  const parts = [`${done === 0 ? "no effect is" : count(done)} ${action === "retry" ? "tried again" : "dropped"}`];
  if (done > 0 && action === "retry") parts[0] += atStart;
  else if (done > 0 && !running) parts.push(`calls that wait for it get an error${atStart}`);
  if (underWay > 0 && running) parts.push(`${count(underWay)} already under way`);
  else if (underWay > 0)
    parts.push(underWay === 1 ? `1 effect waits, and runs${atStart}` : `${underWay} effects wait, and run${atStart}`);
  if (cannotRun > 0) parts.push(`${count(cannotRun)} left, because the code that waits for it has changed`);
  return `${parts.join("; ")}\n`;
}

function count(effects: number): string {
  return effects === 1 ? "1 effect is" : `${effects} effects are`;
}
