/** The view of the work that waits in the whole node, by sort of input, by queue and by owner. */
import { formatWaitReasons } from "../observe/format/wait-reasons.ts";
import type { BacklogReport, QueueReport, OwnerReport } from "../observe/state/backlog.ts";
import { Status, Table } from "./components.tsx";
import { bytesText, figure, keyPath, shown, spanText } from "./format.ts";
import { useAnswer } from "./use-answer.ts";

/** `Table` labels the cells that are direct children of a row, so this is no component. */
function row(name: string, { count, oldestMs, waitsFor }: Omit<QueueReport, "queue">, detail: string) {
  return (
    <tr key={name}>
      <th scope="row" class="what">
        <code>{shown(name)}</code>
        <div class="soft">{shown(detail)}</div>
      </th>
      <td class="number">{figure(count)}</td>
      <td class="number">{oldestMs === null ? "" : spanText(oldestMs)}</td>
      <td>{formatWaitReasons(waitsFor)}</td>
    </tr>
  );
}

function ownerDetail({ queues, pinnedBytes }: OwnerReport): string {
  return `in ${Object.keys(queues).join(", ")}; ${bytesText(pinnedBytes ?? 0)} of memory`;
}

export function BacklogView() {
  const asked = useAnswer<BacklogReport>({ command: "backlog" });
  const { answer } = asked;
  const heads = [" Count", " Oldest", "Wait for"];
  const inputs = answer?.inputs ?? [];
  return (
    <>
      <h2>Backlog</h2>
      <Status asked={asked} />
      {answer?.queues.length === 0 && inputs.length === 0 && <p>Nothing waits.</p>}
      <Table name="Inputs" heads={["Input", " Count", "Wait for"]}>
        {inputs.map(({ input, reason, count }) => (
          <tr key={`${input} ${reason}`}>
            <th scope="row" class="what">
              <code>{shown(input)}</code>
            </th>
            <td class="number">{figure(count)}</td>
            <td>{formatWaitReasons([reason])}</td>
          </tr>
        ))}
      </Table>
      {answer !== undefined && answer.queues.length > 0 && (
        <>
          <Table name="Queues" heads={["Queue", ...heads]}>
            {answer.queues.map((each) => row(each.queue, each, ""))}
          </Table>
          <h2>Largest owners</h2>
          {answer.isPartial && <p>Too much waits to count it all, so these figures are lower bounds.</p>}
          <Table name="Largest owners" heads={["Owner", ...heads]}>
            {answer.owners.map((each) => row(keyPath(each.owner) || "no owner", each, ownerDetail(each)))}
          </Table>
        </>
      )}
    </>
  );
}
