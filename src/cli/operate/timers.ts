/** `maceken timers`: lists or cancels the durable timers of a node. */
import { formatNames } from "../../observe/format/format-names.ts";
import type { InPart } from "../../node/operators/listing.ts";
import { compareTexts } from "../../base/first-items.ts";
import { rhythmOf, type TimerReport, type TimerReports } from "../../observe/state/timers.ts";
import { type AskedNode, idText, onNode } from "./asked-node.ts";
import type { CommandInput, CommandSpec } from "../command/command.ts";
import { countText, print, printWarning, TableLayout } from "../command/output.ts";
import { printJsonItems, printEach } from "./long-output.ts";
import { Spool } from "./spool.ts";
import { timersOfCallsText } from "../../observe/format/phrase.ts";
import type { WorkFilter } from "../../observe/state/work-filter.ts";
import { usage } from "../command/parse.ts";
import { cancelAll, type CancelTarget, filterOf, filterOptions, noteDryRun, printCancelled } from "./by-filter.ts";

export const command: CommandSpec = {
  name: "timers",
  summary: "list or cancel durable timers",
  description:
    "Lists what `this.turn.schedule` and `this.turn.every` have set, the next one first. Also works when the node is not running.\nIf sleeping keys have timers, it reads all sleeping keys, and wakes none.\nIt only counts the timers of `sleep` and of time limits. `maceken status` shows the sum of both.\n`cancel` needs --name or --method. It wakes no key, and also takes effect at once if the node is not running.\nCode that still calls `every` in `restarted()` sets its timer again.",
  arguments: [
    { name: "ACTION", choices: ["ls", "cancel"], help: "ls or cancel" },
    { name: "DIR", help: "the data directory" },
  ],
  options: {
    name: { type: "string", value: "NAME", help: "only those that `every` has set with this name" },
    ...filterOptions,
    json: { type: "boolean", help: "print JSON" },
  },
  example: "maceken timers ls ./bank-data",
  run: onNode(run),
};

type Timer = InPart<TimerReport>;

const head = ["ID", "DUE", "WHAT", "NAME", "AGAIN"];

async function run(input: CommandInput, node: AskedNode): Promise<void> {
  const isJson = input.flags["json"] === true;
  const filter = filterOf(command, input);
  const isCancel = input.arguments["ACTION"] === "cancel";
  if (isCancel) {
    if ((filter?.name ?? filter?.method) === undefined) throw usage(command, "timers cancel needs --name or --method");
    if (input.flags["dry-run"] !== true) return cancel(node, filter!, isJson);
  }
  const timers = new Spool<Timer>(compareTimers);
  const layout = new TableLayout(head);
  const add = (timer: Timer): void => {
    timers.add(timer);
    if (!isJson) layout.fit(rowOf(timer));
  };
  const pages: Pick<TimerReports, "ofCalls">[] = await node.list<Timer>("timers ls", add, { filter });
  if (timers.count === 0) await node.warnOfPath(filter?.service);
  if (isCancel) {
    noteDryRun(timers.count, "timer", "cancelled");
    await warnOfCalls(node, filter!);
  }
  if (isJson) return printJsonItems(withoutRepeats(timers.drain()));
  const ofCalls = filter !== undefined ? 0 : pages.reduce((sum, page) => sum + (page.ofCalls ?? 0), 0);
  const others = `${timersOfCallsText(ofCalls)} \`maceken calls ls\` shows the calls.\n`;
  if (timers.count === 0) return print(ofCalls === 0 ? `no timers${filter === undefined ? "" : " match"}\n` : others);
  await print(layout.line(head));
  await printEach(withoutRepeats(timers.drain()), (timer) => layout.line(rowOf(timer)));
  // Scripts read the table line by line.
  if (ofCalls > 0) process.stderr.write(others);
}

async function cancel(node: AskedNode, filter: WorkFilter, isJson: boolean): Promise<void> {
  const targets = new Map<string, CancelTarget>();
  const add = ({ id, part, idInKey }: Timer): void => {
    targets.set(idInKey!, { id, idInKey, ...(part !== undefined && { part }) });
  };
  await node.list<Timer>("timers ls", add, { filter });
  if (targets.size === 0) await node.warnOfPath(filter.service);
  const result = await cancelAll(
    node,
    [...targets.values()],
    ({ idInKey }) => [idInKey!],
    (order, ids) => order({ command: "timers cancel", ids }),
  );
  await printCancelled(node, result, `cancelled ${countText(result.cancelled.length, "timer")}`, isJson);
  if (filter.name !== undefined) return;
  await warnOfCalls(node, filter);
  // A call may have ended, and set its timer, since the timers were listed.
  let count = 0;
  await node.list("timers ls", () => count++, { filter });
  if (count > 0) printWarning(`the method has set ${countText(count, "timer")} meanwhile; repeat this command`);
}

/** A method that schedules itself has no timer while its call is suspended or deferred. */
async function warnOfCalls(node: AskedNode, filter: WorkFilter): Promise<void> {
  if (filter.name !== undefined) return;
  let count = (await node.read("deferred ls", { filter })).answer.deferred.length;
  await node.list("frames ls", () => count++, { filter });
  if (count > 0)
    printWarning(
      `the method has ${countText(count, "waiting call")}, which may set new timers. \`maceken calls ls\` with the same filter shows them; repeat this command when they have ended`,
    );
}

function compareTimers(a: Timer, b: Timer): number {
  return compareTexts(a.dueAt, b.dueAt) || a.id - b.id || (a.part ?? 0) - (b.part ?? 0);
}

/** A timer is listed twice if its key wakes or falls asleep during the listing. */
function* withoutRepeats(timers: Iterable<Timer>): Generator<Timer, void> {
  let last: Timer | undefined;
  for (const timer of timers) {
    if (last === undefined || compareTimers(last, timer) !== 0) yield timer;
    last = timer;
  }
}

function rowOf(timer: Timer): (string | number)[] {
  return [idText(timer), timer.dueAt, formatNames(timer.what), timer.name ?? "-", rhythmOf(timer) || "-"];
}
