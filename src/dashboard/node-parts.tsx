/**
 * What the page shows of a node in parts (shards): the tables of its parts and machines, and the choice of the part
 * that a view is about.
 *
 * In the summary of a part, `runs` has the figures of its process, and is undefined if the part has not answered.
 */
import type { MachineSummary, Overview, PartSummary } from "../node/operators/dashboard-data.ts";
import { linkToView } from "./ask.ts";
import { Table } from "./components.tsx";
import { bytesText, shown } from "./format.ts";

/** Returns how many entries a view has, such as the number of dead letters. */
export type CountOf = (of: Pick<Overview, "waiting">) => number;

function countIn({ runs }: PartSummary, countOf: CountOf | undefined): number {
  return runs === undefined ? 0 : (countOf?.(runs) ?? 0);
}

/** The part that a link to a view leads to: the chosen one, unless only others have something to show there. */
export function partForView(parts: readonly PartSummary[], chosen: number, countOf: CountOf | undefined): number {
  return [parts[chosen]!, ...parts].find((part) => countIn(part, countOf) > 0)?.part ?? chosen;
}

interface PartChoiceProps {
  readonly parts: readonly PartSummary[];
  readonly chosen: number;
  readonly view: string;
  /** The fields of the address that also apply to other parts. */
  readonly filter: Readonly<Record<string, string>>;
  readonly countOf: CountOf | undefined;
}

export function PartChoice({ parts, chosen, view, filter, countOf }: PartChoiceProps) {
  return (
    <nav aria-label="Parts">
      {parts.map((each) => {
        const { part, runs } = each;
        const count = countIn(each, countOf);
        const note = runs === undefined ? "away" : count === 0 ? "" : count.toLocaleString("en");
        return (
          <a
            key={part}
            href={linkToView(view, filter, part)}
            aria-current={part === chosen ? "true" : undefined}
            aria-label={note === "" ? undefined : `Part ${part}, ${note}`}
          >
            Part {part}
            {note !== "" && <span class={runs === undefined ? "count state away" : "count"}>{note}</span>}
          </a>
        );
      })}
    </nav>
  );
}

export function PartList({ parts }: { readonly parts: readonly PartSummary[] }) {
  const hasStandbys = parts[0]!.standbys !== undefined;
  const heads = ["Part", "State", "Process", ...(hasStandbys ? ["Standby"] : [])];
  return (
    <section aria-labelledby="parts">
      <h2 id="parts">Parts</h2>
      <Table name="Parts" heads={[...heads, " Version", " Keys", " Last turn", " Calls", " Dead letters", " Heap"]}>
        {parts.map(({ part, runs, standbys }) => {
          const figure = (view: string, value: number | undefined) => (
            <td class="number">
              {value !== undefined && <a href={linkToView(view, {}, part)}>{value.toLocaleString("en")}</a>}
            </td>
          );
          const state = runs === undefined ? "no answer" : runs.refuses === null ? "runs" : "refuses requests";
          return (
            <tr key={part}>
              <th scope="row">
                <a href={linkToView("state", {}, part)}>Part {part}</a>
              </th>
              <td>
                <span class={state === "runs" ? "state runs" : "state away"}>{state}</span>
              </td>
              <td>{runs && `${runs.pid} on ${shown(runs.host)}`}</td>
              {hasStandbys && <td>{standbys!.map(shown).join(", ") || "none"}</td>}
              <td class="number">{runs?.version}</td>
              {figure("state", runs?.keys)}
              {figure("turns", runs?.executed)}
              {figure("calls", runs && runs.waiting.calls + runs.waiting.deferred)}
              {figure("dead", runs?.waiting.dead)}
              <td class="number">{runs && bytesText(runs.heapBytes)}</td>
            </tr>
          );
        })}
      </Table>
    </section>
  );
}

export function MachineList({ machines }: { readonly machines: readonly MachineSummary[] }) {
  return (
    <section aria-labelledby="machines">
      <h2 id="machines">Machines</h2>
      <Table name="Machines" heads={["Machine", "State", " Version", "Parts", "Standby of"]}>
        {machines.map(({ pid, host, state, version, owns, follows }) => (
          <tr key={`${pid} ${host}`}>
            <th scope="row">
              <span>
                {shown(host)} <span class="soft">process {pid}</span>
              </span>
            </th>
            <td>
              <span class={`state ${state === "lost" ? "away" : state}`}>{state}</span>
            </td>
            <td class="number">{version}</td>
            <td>{owns.join(", ") || "none"}</td>
            <td>{follows.join(", ") || "none"}</td>
          </tr>
        ))}
      </Table>
    </section>
  );
}
