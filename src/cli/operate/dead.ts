/**
 * `maceken dead`: lists, retries or drops dead letters. These are messages whose handler failed at every try, and
 * messages that may not have reached a peer that was lost.
 */
import { visibleLine } from "../../base/visible-text.ts";
import type {
  DeadAnswer,
  DeadLetterReport,
  DeadLetterReports,
  DeadRequest,
} from "../../node/operators/dead-letters.ts";
import { letterText } from "../../observe/words/phrase.ts";
import { printView } from "../../observe/words/print-view.ts";
import { ask, operate, type Order, whether } from "./ask.ts";
import type { CommandInput, CommandSpec } from "../command/command.ts";
import { exitCode } from "../command/exit-codes.ts";
import { print, printJson, table } from "../command/output.ts";
import { usage, wholeNumber } from "../command/parse.ts";

export const command: CommandSpec = {
  name: "dead",
  summary: "list, retry or drop dead letters",
  description: [
    "A dead letter is a message whose handler failed at every try, or that may not have reached a peer that was lost.",
    "`ls` shortens the arguments of a message; with an ID it shows the whole letter.",
    "`retry` runs the message again, after all messages that have arrived by now. A caller that was told of the failure does not",
    "get a second answer; one that waits gets the answer, or an error if the letter is dropped. `drop` deletes letters.",
    "Both need either IDs, --peer or --all. Letters that cannot run again, because the peer or the method is gone, remain.",
    "All this also works when the node is not running: messages then run, and callers get their answers, when it starts.",
    "A periodic timer goes on when it fails, and has one letter for all its failures.",
  ].join("\n"),
  arguments: [
    { name: "ACTION", choices: ["ls", "retry", "drop"], help: "ls, retry or drop" },
    { name: "DIR", help: "the data directory" },
    { name: "ID", optional: true, multiple: true, help: "numbers of letters, as shown by ls" },
  ],
  options: {
    peer: {
      type: "string",
      value: "NAME",
      help: "all letters that hold a message from or to this peer, or an answer from it",
    },
    all: { type: "boolean", help: "all letters" },
    json: { type: "boolean", help: "print JSON" },
  },
  example: "maceken dead retry ./bank-data 17",
  run,
};

/** The size of a request to a node is limited, and a command line may contain more IDs than fit. */
const idsAtOnce = 1_000;

async function run(input: CommandInput): Promise<number> {
  const directory = input.arguments["DIR"]!;
  const action = input.arguments["ACTION"] as "ls" | "retry" | "drop";
  const ids = input.lists["ID"]!.map((text) => wholeNumber(command, "ID", text, { least: 0 }));
  const peer = input.values["peer"];
  const isAll = input.flags["all"] === true;
  const said = [ids.length > 0, peer !== undefined, isAll].filter(Boolean).length;
  if (said > 1) throw usage(command, "IDs, --peer and --all exclude each other");
  if (said === 0 && action !== "ls")
    throw usage(command, `dead ${action} needs the ID of a letter, --peer NAME or --all`);
  if (action === "ls") await list(directory, ids, peer, input.flags["json"] === true);
  else {
    const request = {
      command: `dead ${action}`,
      ...(peer === undefined ? {} : { peer }),
      ...(isAll ? { all: true } : {}),
    } as const;
    const {
      result: { done, told, cannotRun },
      running,
    } = await operate(directory, (order) => operateOn(order, request, ids));
    if (input.flags["json"] === true)
      await printJson({ action, done, ...(action === "retry" ? { told } : {}), cannotRun, ...whether(running) });
    else {
      const remain = `${count(cannotRun)} cannot run again and remain: \`dead drop\` deletes them`;
      const parts = [doneText(action, done, ids, peer), ...(cannotRun === 0 ? [] : [remain])];
      if (!running && done > 0) parts[0] += action === "retry" ? atStart : `; callers that wait get an error${atStart}`;
      await print(`${parts.join("; ")}\n`);
      if (action === "retry" && told > 0) await print(warning(told, done));
      if (action === "retry" && done > 0 && running)
        await print("whatever fails again is a new dead letter after a few seconds\n");
    }
  }
  return exitCode.ok;
}

async function list(directory: string, ids: readonly number[], peer: string | undefined, json: boolean): Promise<void> {
  const letters: DeadLetterReport[] = [];
  for (let more = true, after = 0; more; after = letters.at(-1)?.id ?? 0) {
    const { answer } = await ask<DeadLetterReports>(directory, {
      command: "dead ls",
      after,
      ...(ids.length === 0 ? {} : { ids, whole: true }),
      ...(peer === undefined ? {} : { peer }),
    });
    letters.push(...answer.letters);
    more = answer.more;
  }
  if (json) await printJson(letters);
  else if (ids.length > 0) await print(letters.map(whole).join("\n"));
  else if (letters.length === 0) await print(`no dead letters${peer === undefined ? "" : ` of ${peer}`}\n`);
  else await print(listText(letters, process.stdout.columns));
  const final = letters.filter(({ canRetry }) => canRetry === false).length;
  if (!json && final > 0)
    process.stderr.write(
      `${count(final)} cannot be retried: see whether the work was done, repeat it if not, and then use \`dead drop\`\n`,
    );
}

/** What the other columns take, with the beginning of the error. */
const otherColumns = 80;

/** `columns`: the width of the terminal; undefined if the list goes elsewhere, for instance to `grep`. */
export function listText(letters: readonly DeadLetterReport[], columns = 200): string {
  const width = Math.max(40, columns - otherColumns);
  return table(
    ["ID", "AT", "WHAT", "TRIES", "CALLER", "ERROR"],
    letters.map((letter) => {
      const { id, at, attempts, caller = "-", error } = letter;
      return [id, at, letterText(letter, width), attempts, caller, visibleLine(error)];
    }),
  );
}

async function operateOn(
  order: Order,
  request: DeadRequest,
  ids: readonly number[],
): Promise<Required<Pick<DeadAnswer, "done" | "told" | "cannotRun">>> {
  let done = 0;
  let told = 0;
  let cannotRun = 0;
  const send = async (part: Partial<DeadRequest>): Promise<DeadAnswer> => {
    const answer = await order<DeadAnswer>({ ...request, ...part });
    done += answer.done;
    told += answer.told ?? 0;
    cannotRun = answer.cannotRun;
    return answer;
  };
  for (let i = 0; i < ids.length; i += idsAtOnce) await send({ ids: ids.slice(i, i + idsAtOnce) });
  if (ids.length === 0) for (let answer = await send({}); answer.more; ) answer = await send({ upTo: answer.upTo });
  return { done, told, cannotRun };
}

/** What an operator should know who runs letters again. */
function warning(told: number, done: number): string {
  const whose = done === 1 ? "its caller has" : told === done ? "their callers have" : `the callers of ${told} have`;
  return `warning: ${whose} got an error already, may have asked again, and will not learn of this\n`;
}

function doneText(action: "retry" | "drop", done: number, ids: readonly number[], peer: string | undefined): string {
  const verb =
    action === "retry" ? (done === 1 ? "runs again" : "run again") : done === 1 ? "is dropped" : "are dropped";
  if (ids.length > 0) return `dead ${ids.length === 1 ? "letter" : "letters"} ${ids.join(", ")} ${verb}`;
  const whose = peer === undefined ? "" : ` of ${peer}`;
  return done === 0
    ? `no dead letter${whose} ${action === "retry" ? "runs again" : "is dropped"}`
    : `${count(done)}${whose} ${verb}`;
}

const atStart = " when the node starts";

function count(letters: number): string {
  return `${letters} dead ${letters === 1 ? "letter" : "letters"}`;
}

function whole({ id, at, what, attempts, caller, error, stack = [], input }: DeadLetterReport): string {
  const thrown = [error, ...stack].join("\n         ");
  return `id     ${id}\nat     ${at}\nwhat   ${visibleLine(what)}\ntries  ${attempts}\ncaller ${caller ?? "-"}\nerror  ${thrown}\ninput  ${printView(input)}\n`;
}
