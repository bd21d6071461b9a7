/**
 * `maceken dead`: lists, retries or drops dead letters. These are messages whose handler failed at every try, and
 * messages that may not have reached a peer that was lost.
 */
import { MaceKenError } from "../../base/error.ts";
import { visibleLine } from "../../base/visible-text.ts";
import type { ControlRequest } from "../../node/operators/command-table.ts";
import {
  type DeadAnswer,
  type DeadLetterReport,
  type LetterChoice,
  noSuchLetter,
} from "../../node/operators/dead-letters.ts";
import type { InPart } from "../../node/operators/listing.ts";
import { formatErrorText, formatNames } from "../../observe/format/format-names.ts";
import { formatView } from "../../observe/format/json-names.ts";
import { letterText } from "../../observe/format/phrase.ts";
import { printView } from "../../observe/format/print-view.ts";
import { typedSegments } from "../../observe/format/typed-keys.ts";
import { CountProgress } from "../command/progress-line.ts";
import { type SendOrder, runningField } from "./ask.ts";
import { type AskedNode, type AskedPart, type ChosenIds, idText, type Numbered, onNode } from "./asked-node.ts";
import type { CommandInput, CommandSpec } from "../command/command.ts";
import { print, printReport, table } from "../command/output.ts";
import { usage } from "../command/parse.ts";
import { endedText, filterOf, filterOptions, noteDryRun } from "./by-filter.ts";

export const command: CommandSpec = {
  name: "dead",
  summary: "list, retry or drop dead letters",
  description: [
    "A dead letter is a message whose handler failed at every try, or that may not have reached a peer that was lost.",
    "`ls` shortens the arguments of a message; with an ID it shows the whole letter.",
    "`retry` runs the message again, after all messages that have arrived by now. `drop` deletes letters. Both need either IDs,",
    "filters or --all. Letters that cannot run again, because the peer or the method is gone, remain.",
    "Both go on past letters that are gone (`ended` in JSON). If such a letter was named by its ID, the exit code is 2, although",
    "the other letters are dropped or run again. The error then names those.",
    "If one of the IDs has never been given out, nothing is done.",
    "A caller that has already received the error does not get a second answer. A caller that is still waiting gets the answer,",
    "or an error if the letter is dropped.",
    "All this also works when the node is not running: messages then run, and callers get their answers, when the node starts.",
    "A periodic timer keeps firing when it fails, and has one letter for all its failures.",
  ].join("\n"),
  arguments: [
    { name: "ACTION", choices: ["ls", "retry", "drop"], help: "ls, retry or drop" },
    { name: "DIR", help: "the data directory" },
    {
      name: "ID",
      optional: true,
      multiple: true,
      help: "numbers of letters, as shown by ls; in a node with parts, such as 3/17",
    },
  ],
  options: {
    peer: {
      type: "string",
      value: "NAME",
      help: "all letters that hold a message from or to this peer, or an answer from it",
    },
    owner: {
      type: "string",
      value: "OWNER",
      help: "all letters of this owner, such as orgs/acme, or of a kind: orgs/acme/tickets",
    },
    code: {
      type: "string",
      value: "CODE",
      help: "only those whose error has this code or name, such as MK_TIMED_OUT or TypeError",
    },
    ...filterOptions,
    all: { type: "boolean", help: "all letters" },
    json: { type: "boolean", help: "print JSON" },
  },
  example: "maceken dead retry ./bank-data 17",
  run: onNode(run, { skipsSorted: true }),
};

/** The size of a request to a node is limited, and a command line may contain more IDs than fit. */
const idsAtOnce = 1_000;

async function run(input: CommandInput, node: AskedNode): Promise<void> {
  const action = input.arguments["ACTION"] as "ls" | "retry" | "drop";
  const ids = node.ids(command, input.lists["ID"]!, 0);
  const { peer, owner } = input.values;
  const whose: Whose = { peer, owner, filter: filterOf(command, input) };
  const isJson = input.flags["json"] === true;
  // `--owner X --all` can only mean all letters of that owner.
  const isAll = input.flags["all"] === true && owner === undefined;
  const given = [ids.all.length > 0, peer !== undefined, owner !== undefined, isAll].filter(Boolean).length;
  if (given > 1) throw usage(command, "IDs, --peer, --owner and --all exclude each other");
  if (action === "ls") return list(node, ids, whose, isJson);
  // Every release has refused this, so a script may rely on it.
  if (typedSegments(owner ?? "")[3])
    throw usage(command, `${JSON.stringify(owner)} is no owner; to ${action} the letters of one key, use --service`);
  if (given === 0 && whose.filter === undefined)
    throw usage(
      command,
      `dead ${action} needs the ID of a letter, --peer NAME or --all, or else --owner, --service, --method or --code`,
    );
  if (input.flags["dry-run"] === true) await list(node, ids, whose, isJson, action);
  else await act(node, action, ids, whose, isJson);
}

type Whose = Pick<LetterChoice, "peer" | "owner" | "filter" | "skipsMissing">;

async function act(
  node: AskedNode,
  action: "retry" | "drop",
  ids: ChosenIds,
  whose: Whose,
  isJson: boolean,
): Promise<void> {
  const hasIds = ids.all.length > 0;
  const name = whose.peer ?? whose.owner;
  if (ids.parts.length > 1 ? hasIds : ids.all.length > idsAtOnce) {
    // Each request checks only its own IDs, so all of them must agree before one acts.
    const letters = await lettersOf(node, ids, { skipsMissing: true });
    const fit = letters.filter(({ canRetry }) => action === "drop" || canRetry !== false);
    node.assertListed({ ...ids, all: letters }, fit, "dead letter that can run again with the ID");
  }
  const request = {
    command: `dead ${action}`,
    ...whose,
    all: hasIds || name !== undefined ? undefined : true,
    skipsMissing: true,
  } as const;
  const missing = new Set<string | number>();
  let ended = 0;
  const actInPart = async (order: SendOrder, part: AskedPart): Promise<DeadAnswer> => {
    const progress = new CountProgress(`dead letters done${part.index === undefined ? "" : ` in part ${part.index}`}`);
    const { total, ...sum } = await operateOn(order, request, ids.of(part), progress).finally(progress.clear);
    for (const id of sum.missing ?? [])
      missing.add(idText(part.index === undefined ? { id } : { id, part: part.index }));
    ended += Math.max(0, total - sum.done - sum.cannotRun);
    return sum;
  };
  const { result, running } = await node.write(request.command, actInPart, ids.parts);
  const { done, told = 0, cannotRun } = result;
  if (done + cannotRun === 0) await warnOfPaths(node, whose);
  const doneIds = node.inAnswered(ids.all).filter((id) => !missing.has(idText(id)));
  const gone = hasIds && missing.size > 0 ? [...missing].join(", ") : undefined;
  if (gone !== undefined && done === 0) throw noSuchLetter(gone);
  if (isJson)
    await printReport({
      action,
      done,
      ...(action === "retry" && { told }),
      cannotRun,
      ...(ended > 0 && { ended }),
      ...runningField(running),
    });
  else {
    const remain = `${count(cannotRun)} cannot run again and remain: \`dead drop\` deletes them`;
    const parts = [doneText(action, done, doneIds, name), ...(cannotRun === 0 ? [] : [remain])];
    if (!running && done > 0) parts[0] += action === "retry" ? atStart : `; callers that wait get an error${atStart}`;
    await print(`${parts.join("; ")}${endedText(ended)}\n`);
    if (action === "retry" && told > 0) await print(warning(told, done));
    if (action === "retry" && done > 0 && running)
      await print("whatever fails again is a new dead letter after a few seconds\n");
  }
  if (gone === undefined) return;
  const { message, remedy } = noSuchLetter(gone);
  throw new MaceKenError("MK_USAGE", `${doneText(action, done, doneIds, name)}, but ${message}`, { remedy });
}

async function warnOfPaths(node: AskedNode, { owner, filter }: Whose): Promise<void> {
  for (const path of [owner, filter?.service]) await node.warnOfPath(path);
}

async function lettersOf(node: AskedNode, ids: ChosenIds, whose: Whose): Promise<InPart<DeadLetterReport>[]> {
  if (ids.all.length === 0) return [...(await node.read("dead ls", whose)).answer.letters];
  const letters: InPart<DeadLetterReport>[] = [];
  const maxCount = Math.max(...ids.parts.map((part) => ids.of(part).length));
  for (let i = 0; i < maxCount; i += idsAtOnce) {
    const choose = (part: AskedPart) => ({ ...whose, ids: ids.of(part).slice(i, i + idsAtOnce), whole: true });
    letters.push(...(await node.read("dead ls", choose, { parts: ids.parts })).answer.letters);
  }
  return letters;
}

/** `tried` is the action of a dry run. */
async function list(
  node: AskedNode,
  ids: ChosenIds,
  whose: Whose,
  json: boolean,
  tried?: "retry" | "drop",
): Promise<void> {
  const letters = await lettersOf(node, ids, whose);
  if (letters.length === 0) await warnOfPaths(node, whose);
  if (node.whole !== undefined) letters.sort((a, b) => Date.parse(a.at) - Date.parse(b.at));
  if (json) await printReport(letters);
  else if (ids.all.length > 0) await print(letters.map(formatLetter).join("\n"));
  else if (letters.length === 0)
    await print(`no dead letters${ofText(whose.peer ?? whose.owner)}${whose.filter ? " match" : ""}\n`);
  else await print(listText(letters, process.stdout.columns));
  const final = letters.filter(({ canRetry }) => canRetry === false).length;
  if (tried === "retry") noteDryRun(letters.length - final, "dead letter", "retried");
  if (tried === "drop") noteDryRun(letters.length, "dead letter", "dropped");
  if (!json && final > 0)
    process.stderr.write(
      `${count(final)} cannot be retried: if the code was removed, deploy it again. Otherwise see whether the work was done, repeat it if not, and then use \`dead drop\`\n`,
    );
}

/** The width of the other columns, including the beginning of the error. */
const otherColumns = 80;

/** `columns`: the width of the terminal; undefined if the list goes elsewhere, for instance to `grep`. */
export function listText(letters: readonly InPart<DeadLetterReport>[], columns = 200): string {
  const width = Math.max(40, columns - otherColumns);
  return table(
    ["ID", "AT", "WHAT", "TRIES", "CALLER", "ERROR"],
    letters.map((letter) => {
      const { at, caller = "-" } = letter;
      return [idText(letter), at, letterText(letter, width), triesText(letter), caller, errorText(letter)];
    }),
  );
}

/** Sends one part as many requests as its letters need, and adds up the answers. `total` letters were chosen. */
async function operateOn(
  order: SendOrder,
  request: ControlRequest<`dead ${"retry" | "drop"}`>,
  ids: readonly number[],
  progress: CountProgress,
): Promise<DeadAnswer & { readonly total: number }> {
  let total = new Set(ids).size;
  let sum: DeadAnswer = { done: 0, told: 0, cannotRun: 0, more: false, upTo: 0 };
  const send = async (batch: LetterChoice): Promise<void> => {
    const answer = await order({ ...request, ...batch });
    const { done, told = 0, missing = [], left = 0 } = answer;
    const cannotRun = answer.cannotRun + sum.cannotRun;
    total ||= done + cannotRun + missing.length + left;
    sum = {
      ...answer,
      cannotRun,
      done: sum.done + done,
      told: sum.told! + told,
      missing: [...(sum.missing ?? []), ...missing],
    };
    progress.set(sum.done + cannotRun, total);
  };
  if (ids.length === 0) await send({});
  for (let i = 0; i < ids.length; i += idsAtOnce) await send({ ids: ids.slice(i, i + idsAtOnce) });
  while (sum.more) await send({ upTo: sum.upTo, after: sum.after });
  return { ...sum, total };
}

/**
 * Warns that callers which got an error will not learn of the retry. `told` of the `done` letters have such a caller.
 */
function warning(told: number, done: number): string {
  const whose = done === 1 ? "its caller has" : told === done ? "their callers have" : `the callers of ${told} have`;
  return `warning: ${whose} got an error already, may have asked again, and will not learn of this\n`;
}

function doneText(action: "retry" | "drop", done: number, ids: readonly Numbered[], name: string | undefined): string {
  const verb =
    action === "retry" ? (done === 1 ? "runs again" : "run again") : done === 1 ? "is dropped" : "are dropped";
  if (ids.length > 0) return `dead ${ids.length === 1 ? "letter" : "letters"} ${ids.map(idText).join(", ")} ${verb}`;
  const whose = ofText(name);
  return done === 0
    ? `no dead letter${whose} ${action === "retry" ? "runs again" : "is dropped"}`
    : `${count(done)}${whose} ${verb}`;
}

function ofText(name: string | undefined): string {
  return name === undefined ? "" : ` of ${visibleLine(name)}`;
}

const atStart = " when the node starts";

function count(letters: number): string {
  return `${letters} dead ${letters === 1 ? "letter" : "letters"}`;
}

function triesText({ attempts, retryAt }: DeadLetterReport): number | string {
  return retryAt === undefined ? attempts : `${attempts}, next at ${retryAt}`;
}

function errorText({ error, errorId }: DeadLetterReport): string {
  return formatErrorText(error) + (errorId === undefined ? "" : ` (error ID ${errorId})`);
}

function formatLetter(letter: InPart<DeadLetterReport>): string {
  const { at, job, what, caller, stack = [], input } = letter;
  const thrown = [errorText(letter), ...stack].map(visibleLine).join("\n         ");
  return `id     ${idText(letter)}\nat     ${at}\nwhat   ${visibleLine(job ?? formatNames(what))}\ntries  ${triesText(letter)}\ncaller ${caller ?? "-"}\nerror  ${thrown}\ninput  ${printView(formatView(input, true))}\n`;
}
