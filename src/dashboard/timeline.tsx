/** Draws the steps of a history: a row with a bar for each, which opens to its values and tries. */
import { calleeOf, lacksSteps } from "../node/operators/history-client.ts";
import {
  formatElapsed,
  formatEntry,
  formatEntryArguments,
  formatEntryError,
  formatRecorded,
} from "../observe/state/history-text.ts";
import { counted, shown, timeText } from "./format.ts";
import { stepInterval, type TimelineStep } from "./timeline-steps.ts";

export interface TimelineLayout {
  readonly now: number;
  readonly axis: ReadonlyMap<number, number>;
  /** The address of a key's page, if it is known. */
  linkTo(node: string, key: string): string | undefined;
}

interface StepProps {
  readonly step: TimelineStep;
  readonly layout: TimelineLayout;
}

export function StepList({ steps, layout }: Omit<StepProps, "step"> & { readonly steps: readonly TimelineStep[] }) {
  return (
    <ol>
      {steps.map((step) => (
        <li key={step.rowKey}>
          <details>
            <StepSummary step={step} layout={layout} />
            <StepFacts step={step} layout={layout} />
          </details>
          {step.inner.length > 0 && <StepList steps={step.inner} layout={layout} />}
        </li>
      ))}
    </ol>
  );
}

function StepSummary({ step, layout: { now, axis } }: StepProps) {
  const { first, end, failures, changes, isOpen } = step;
  const [from, to] = stepInterval(step, now);
  const error = formatEntryError(end ?? failures.at(-1) ?? first);
  const state = isOpen ? "open" : error !== undefined ? "failed" : first.type;
  const result = formatRecorded(end?.value);
  const left = axis.get(from)!;
  return (
    <summary>
      <span class="step">
        <span class="type">{shown(first.type === "dead" ? "dead letter" : first.type)}</span>
        <span hidden={first.type === "dead"}>
          <b>{shown(first.name ?? JSON.stringify(first.value) ?? "")}</b>
          <code>{shown(formatEntryArguments(first))}</code>
          {first.from !== undefined && <span class="soft"> from {shown(first.from)}</span>}
        </span>
        {result !== undefined && <code>→ {shown(result)}</code>}
        {first.to !== undefined && (
          <span class="soft">
            at {shown(first.to)}
            {first.callee?.isGuessed && " (its steps are a guess)"}
            {lacksSteps(first.callee) && " (its steps were not found)"}
          </span>
        )}
        {error !== undefined && <span class="error">{shown(error)}</span>}
        {changes.length > 0 && <code class="name">{shown(changes.map(formatEntry).join(", "))}</code>}
      </span>
      <time dateTime={first.at}>{timeText(first.at)}</time>
      <span class="track" aria-hidden="true">
        <i class={`bar is-${state}`} style={{ left: `${left}%`, width: `${axis.get(to)! - left}%` }} />
        {failures.map(({ at }, i) => (
          <i key={i} class="try" style={{ left: `${axis.get(Date.parse(at))}%` }} />
        ))}
      </span>
      <span class="number">
        {failures.length > 0 && (
          <span class="error">
            {counted(countTries(step), "try", "tries")}
            {to > from && ", "}
          </span>
        )}
        {(to > from || end?.ms !== undefined) && formatElapsed(end?.ms ?? to - from)}
        {isOpen && " so far"}
      </span>
    </summary>
  );
}

/** Not every failed try is recorded, and a restart begins to count again. */
function countTries({ failures, end }: TimelineStep): number {
  const numbers = failures.map((failure) => failure.try ?? 1);
  const lastOfRuns = numbers.filter((number, i) => (numbers[i + 1] ?? 0) <= number);
  const hasSucceeded = end !== undefined && end.error === undefined;
  return lastOfRuns.reduce((sum, number) => sum + number, hasSucceeded ? 1 : 0);
}

function StepFacts({ step: { first, end, failures, changes }, layout }: StepProps) {
  const isCut = [first, end, ...failures, ...changes].some((entry) => entry?.isCut);
  const facts: readonly (readonly [title: string, text: string | undefined])[] = [
    ["Began", `${timeText(first.at, true)}, in turn ${first.turn} of ${shown(first.node)}`],
    ["From", shown(first.from ?? "")],
    ["User", jsonLines(first.user)],
    ["Arguments", Array.isArray(first.args) ? first.args.map(jsonLines).join(",\n") : jsonLines(first.args)],
    ...failures.map(
      (failure) => [`Try ${failure.try}`, `${timeText(failure.at, true)}  ${shown(failure.error ?? "")}`] as const,
    ),
    ["Ended", end && timeText(end.at, true)],
    ["Result", jsonLines(end?.value)],
    ["Error", shown(formatEntryError(end ?? first) ?? "")],
    ["Changes", changes.map(({ name = "", value }) => `${shown(name)} = ${jsonLines(value)}`).join("\n")],
    ["Note", isCut ? "This step was too large, and is shortened." : undefined],
  ];
  const isFromKey = first.from?.includes("/") === true;
  const other =
    first.callee?.entries[0] !== undefined ? first.to : isFromKey ? `${first.node}/${first.from}` : undefined;
  const link = other && layout.linkTo(calleeOf(other).node, calleeOf(other).key);
  return (
    <dl class="facts">
      {facts.map(([title, text]) => text && [<dt>{title}</dt>, <dd>{text}</dd>])}
      {link && [
        <dt>{isFromKey ? "Caller" : "Callee"}</dt>,
        <dd>
          <a href={link}>{shown(other)}</a>
        </dd>,
      ]}
    </dl>
  );
}

function jsonLines(value: unknown): string | undefined {
  return formatRecorded(value, 2)?.split("\n").map(shown).join("\n");
}
