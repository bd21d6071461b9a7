/**
 * The tables of kinds and lists on the overview, the erasures that are under way, and the figures of sleeping keys.
 *
 * A *kind* is a class of keyed services, and a *list* is a secondary index over its keys. *Sleeping* keys have been
 * moved from memory to disk.
 */
import { formatListState } from "../observe/format/list-state.ts";
import type { KeyFigures } from "../observe/state/key-figures.ts";
import { linkToData } from "./data-view.tsx";
import { keyPath, shown, shownWithKeys } from "./format.ts";
import { Table } from "./components.tsx";
import { sleepLines } from "../observe/format/sleep-lines.ts";

export function KeyTables({ figures: { kinds = [], lists = [], erasing = [] } }: { readonly figures: KeyFigures }) {
  if (kinds.length === 0) return null;
  return (
    <section aria-labelledby="kinds">
      <h2 id="kinds">{lists.length === 0 ? "Kinds" : "Kinds and lists"}</h2>
      <Table name="Kinds" heads={["Kind", " Keys"]}>
        {kinds.map(({ name, path, keys }) => (
          <tr key={path}>
            <th scope="row">
              <a href={linkToData({ kind: name })}>
                <code>{shown(path)}</code>
              </a>
            </th>
            <td class="number">{keys.toLocaleString("en")}</td>
          </tr>
        ))}
      </Table>
      {erasing.length > 0 && <p>Being erased: {shown(erasing.map(keyPath).join(", "))}</p>}
      {lists.length > 0 && (
        <Table name="Lists" heads={["List", "State", " Rows"]}>
          {lists.map((list) => (
            <tr key={list.name}>
              <th scope="row">
                <a href={linkToData({ list: list.name })}>
                  <code>{shown(list.name)}</code>
                </a>{" "}
                {list.global && <span class="soft">global</span>}
              </th>
              <td>{formatListState(list) ?? "complete"}</td>
              <td class="number">{list.rows.toLocaleString("en")}</td>
            </tr>
          ))}
        </Table>
      )}
    </section>
  );
}

export function SleepTable({ figures: { sleep } }: { readonly figures: KeyFigures }) {
  if (sleep === undefined) return null;
  return (
    <section aria-labelledby="sleep">
      <h2 id="sleep">Memory and disk</h2>
      <Table name="Memory and disk" heads={["Figure", "Value"]}>
        {sleepLines(sleep).map(([label, text]) => (
          <tr key={label + text}>
            <th scope="row">{label}</th>
            <td>{shownWithKeys(text, ...(sleep.stuck ?? []).map(({ example }) => example))}</td>
          </tr>
        ))}
      </Table>
    </section>
  );
}
