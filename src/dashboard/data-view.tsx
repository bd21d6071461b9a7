/**
 * The kinds and lists of the whole node as tables, a page at a time. The address has the table, the search and the cursor, so links
 * and the browser's history lead back to the same rows.
 */
import type { ComponentChildren } from "preact";
import { useEffect } from "preact/hooks";
import { typedSegments } from "../observe/format/typed-keys.ts";
import type { ListTable, OfParts, Overview } from "../node/operators/dashboard-data.ts";
import { formatListState } from "../observe/format/list-state.ts";
import type { View } from "../observe/format/view.ts";
import type { KindFigures } from "../observe/state/key-figures.ts";
import type { KeySummary, KeyTable, KeyTableRow, NamedKey } from "../observe/key-table.ts";
import { linkToView } from "./ask.ts";
import { SearchForm, Status, Table } from "./components.tsx";
import { counted, keyPath, shown } from "./format.ts";
import { useAnswer } from "./use-answer.ts";
import { CellValue } from "./value.tsx";

const maxCellLength = 200;

type Query = Readonly<Record<string, string | undefined>>;

/** The tables are those of all parts, so their links name none. */
export function linkToData(query: Query): string {
  return linkToView("data", query, null);
}

const open = (query: Query): void => location.assign(linkToData(query));

export function KeyLink({ service, text }: { readonly service: string; readonly text: string }) {
  return (
    <a href={linkToData({ key: keyPath(service) })}>
      <code>{text}</code>
    </a>
  );
}

/** A text that is empty, or has spaces at its ends, could not be seen or clicked without quotes. */
export function label(text: string): string {
  return shown(text === "" || text !== text.trim() ? JSON.stringify(text) : text);
}

export function kindsBelow({ kinds = [] }: Overview, name: string): readonly KindFigures[] {
  return kinds.filter(({ path }) => path.startsWith(`${name}/`) && path.split("/").length === 4);
}

function paramsOf({ kinds }: Overview, name: string): string[] {
  const path = kinds?.find((kind) => kind.name === name)?.path ?? "/:key";
  return Array.from(path.matchAll(/\/:([^/]+)/g), ([, param]) => param!);
}

interface WithTablesProps {
  readonly overview: Overview;
  /** The name of a kind or a list. */
  readonly current: string | undefined;
  readonly children: ComponentChildren;
}

/** Puts the list of kinds and lists beside a view. */
export function WithTables({ overview, current, children }: WithTablesProps) {
  const entry = (field: "kind" | "list", name: string, count: number) => (
    <a key={name} href={linkToData({ [field]: name })} aria-current={name === current ? "true" : undefined}>
      <span>{name.split(/(?=\.)/).map((piece) => [<wbr key={piece} />, piece])}</span>{" "}
      <span class="soft">{count.toLocaleString("en")}</span>
    </a>
  );
  const { kinds = [], lists = [] } = overview;
  return (
    <div class="data">
      <nav aria-label="Tables">
        <b>Kinds</b>
        {kinds.map(({ name, keys }) => entry("kind", name, keys))}
        {lists.length > 0 && <b>Lists</b>}
        {lists.map(({ name, rows }) => entry("list", name, rows))}
      </nav>
      <div>{children}</div>
    </div>
  );
}

export function DataView({ overview, query }: { readonly overview: Overview; readonly query: Query }) {
  const kind = query["kind"] ?? overview.kinds?.[0]?.name;
  if (query["list"] !== undefined) return <ListView overview={overview} query={query} />;
  if (kind !== undefined) return <KindView overview={overview} query={{ ...query, kind }} />;
  return (
    <>
      <h2>Data</h2>
      <p>
        The app has no keyed services. <a href="#state">State</a> shows its named services.
      </p>
    </>
  );
}

function KindView({ overview, query }: { readonly overview: Overview; readonly query: Query }) {
  const { kind, owner, search, after } = query;
  const asked = useAnswer<OfParts<KeyTable>>({ command: "key table", kind: kind!, owner, search, after });
  const { answer } = asked;
  const table = answer ?? { kind: kind!, owner };
  const figures = overview.kinds?.find(({ name }) => name === table.kind);
  const path = figures?.path ?? table.kind;
  const isWhole = table.owner === undefined && search === undefined;
  return (
    <WithTables overview={overview} current={table.kind}>
      <h2>{table.owner === undefined ? shown(path) : path.replace(/:[^/]+/, () => label(table.owner!))}</h2>
      {isWhole ? (
        <span class="beside soft">{figures && counted(figures.keys, "key")}</span>
      ) : (
        <a class="beside" href={linkToData({ kind: table.kind })}>
          All {table.kind}
        </a>
      )}
      <SearchForm
        title="Path, or its beginning"
        value={search}
        search={(text) => open({ kind: table.kind, owner: table.owner, search: text || undefined })}
      />
      <Status asked={asked} />
      {answer !== undefined && <KeyRows overview={overview} table={answer} />}
      <Pages query={query} page={answer} next={answer?.rows.at(-1)?.service} />
    </WithTables>
  );
}

type Page = OfParts<KeyTable | ListTable>;

/** For each later page, the tab keeps the address of the page from which it was opened. An inactive link keeps its space. */
function Pages({ query, page, next }: { query: Query; page: Page | undefined; next: string | undefined }) {
  const linkFor = (after: string | undefined): string => linkToData({ ...query, after });
  const own = linkFor(query["after"]);
  const first = query["after"] === undefined ? undefined : linkFor(undefined);
  const previous = sessionStorage.getItem(own) ?? undefined;
  const isEmpty = page?.rows.length === 0 && !page.gaps?.length;
  useEffect(() => {
    if (isEmpty && first !== undefined) location.replace(previous ?? first);
  }, [isEmpty, own]);
  if (first === undefined && !page?.more) return null;
  return (
    <p class="pages fixed">
      <a {...(first && { href: first })}>First page</a>
      <a {...(previous && { href: previous })}>Previous page</a>
      <a {...(page?.more && { href: linkFor(next), onClick: () => sessionStorage.setItem(linkFor(next), own) })}>
        Next page
      </a>
    </p>
  );
}

/** The fields that any row has, without those that only repeat a parameter of the path. */
function columnsOf(rows: readonly KeyTableRow[], params: readonly string[]): string[] {
  const differing = rows.flatMap((row) =>
    row.fields.filter(([name, view]) => view !== row.params[params.indexOf(name)]),
  );
  const names = new Set(differing.map(([name]) => name));
  return [...new Set(rows.flatMap(({ fields }) => fields.map(([name]) => name)))].filter((name) => names.has(name));
}

/** `Table` labels the cells that are direct children of a row, so this is no component. */
function keyCells({ service, path, params, owner }: NamedKey, note?: ComponentChildren) {
  return [
    owner !== undefined && (
      <td key="owner" class="cell">
        <KeyLink service={owner} text={label(params[0]!)} />
      </td>
    ),
    <th key="key" scope="row" class="cell" title={path}>
      <KeyLink service={service} text={label(params.at(-1)!)} /> {note}
    </th>,
  ];
}

export function KeyRows({ overview, table }: { readonly overview: Overview; readonly table: KeyTable }) {
  const { kind, rows } = table;
  if (rows.length === 0) return <p>No keys here.</p>;
  const params = paramsOf(overview, kind);
  const columns = columnsOf(rows, params);
  const below = kindsBelow(overview, kind);
  const fieldHeads = columns.map((name) => (params.includes(name) ? `${name} (field)` : label(name)));
  return (
    <Table name={kind} heads={[...params, ...(below.length > 0 ? ["Below it"] : []), ...fieldHeads]}>
      {rows.map((row) => {
        const fields = new Map<string, View>(row.fields);
        const note = row.problem ?? (row.asleep && "asleep");
        return (
          <tr key={row.service}>
            {keyCells(row, note && <span class={row.problem ? "error" : "soft note"}>{shown(note)}</span>)}
            {below.length > 0 && (
              <td class="cell links">
                {below.map(({ name }) => (
                  <a key={name} href={linkToData({ kind: name, owner: row.params[0] })}>
                    {name}
                  </a>
                ))}
              </td>
            )}
            {columns.map((name) => (
              <td key={`.${name}`} class="cell">
                {fields.has(name) && <CellValue view={fields.get(name)!} />}
              </td>
            ))}
          </tr>
        );
      })}
    </Table>
  );
}

function jsonCell(value: unknown) {
  const text = JSON.stringify(value) ?? "";
  return (
    <code class={`is-${typeof value}`}>
      {shown(text.length > maxCellLength ? `${text.slice(0, maxCellLength)}…` : text)}
    </code>
  );
}

function isRecord(value: unknown): value is Readonly<Record<string, unknown>> {
  return typeof value === "object" && value !== null && !Array.isArray(value);
}

function ListView({ overview, query }: { readonly overview: Overview; readonly query: Query }) {
  const { list, owner, group, search, reverse, after } = query;
  const rows = { list: list!, owner, group, search, after };
  const asked = useAnswer<OfParts<ListTable>>({ command: "list table", ...rows, reverse: !!reverse || undefined });
  const { answer } = asked;
  const typedKey = useAnswer<KeySummary>(
    search?.includes("/") ? { command: "key", service: search } : undefined,
  ).answer;
  const figures = overview.lists?.find(({ name }) => name === list);
  const kind = overview.kinds?.find(({ name }) => list!.startsWith(`${name}.`));
  const params = paramsOf(overview, kind?.name ?? "");
  /** An owner may be typed as its parameter, or as its path. */
  const ownerIn = (text: string): string | undefined => {
    const [first, second] = typedSegments(text);
    return (second === undefined ? first : kind?.path.startsWith(`${first}/`) ? second : text) || undefined;
  };
  const state = figures && formatListState(figures);
  return (
    <WithTables overview={overview} current={list}>
      <h2>{shown(list!)}</h2>
      {owner === undefined && group === undefined && search === undefined ? (
        <span class="beside soft">{figures && counted(figures.rows, "row")}</span>
      ) : (
        <a class="beside" href={linkToData({ list, reverse })}>
          All rows
        </a>
      )}
      <a class="beside" href={linkToData({ ...query, after: undefined, reverse: reverse ? undefined : "yes" })}>
        {reverse ? "First row first" : "Last row first"}
      </a>
      {figures?.global === false && (
        <SearchForm
          title={`Only this ${params[0]}`}
          value={owner}
          search={(text) => open({ list, owner: ownerIn(text), search, reverse })}
        />
      )}
      {(answer?.hasText || search !== undefined) && (
        <SearchForm
          title="Words in the text"
          value={search}
          search={(text) => open({ list, owner, group, search: text || undefined, reverse })}
        />
      )}
      {typedKey?.work && (
        <p>
          This is the path of a key: <KeyLink service={typedKey.service} text={shown(typedKey.path)} />
        </p>
      )}
      {group !== undefined && (
        <p>
          Only the group <code>{shown(group.slice(1, -1))}</code>
        </p>
      )}
      {state !== undefined && <p class="trouble">The list is {state}.</p>}
      <Status asked={asked} />
      {answer !== undefined && <ListRows table={answer} params={params} query={query} />}
      <Pages query={query} page={answer} next={answer?.rows.at(-1)?.cursor} />
    </WithTables>
  );
}

function ListRows({ table, params, query: { reverse } }: { table: ListTable; params: string[]; query: Query }) {
  const { list, rows, search } = table;
  const values = rows.map(({ row }) => row);
  const columns = values.every(isRecord) ? [...new Set(values.flatMap(Object.keys))] : undefined;
  const hasGroups = rows.some(({ group }) => group.length > 0);
  const heads = [
    ...params,
    ...(hasGroups ? ["Group"] : []),
    "Order",
    ...(columns?.map((name) => `row.${label(name)}`) ?? ["Row"]),
  ];
  return (
    <Table name={list.name} heads={heads} none="No rows here.">
      {rows.map((each) => {
        const { cursor, group, order, row } = each;
        const fields = new Map(isRecord(row) ? Object.entries(row) : []);
        const owner = list.global ? undefined : each.params[0];
        return (
          <tr key={cursor}>
            {keyCells(each)}
            {hasGroups && (
              <td class="cell">
                {group.length > 0 && (
                  <a href={linkToData({ list: list.name, owner, group: JSON.stringify(group), search, reverse })}>
                    <code>{shown(JSON.stringify(group).slice(1, -1))}</code>
                  </a>
                )}
              </td>
            )}
            <td class="cell">{jsonCell(order)}</td>
            {(columns?.map((name) => fields.get(name)) ?? [row]).map((value, i) => (
              <td key={i} class="cell">
                {jsonCell(value)}
              </td>
            ))}
          </tr>
        );
      })}
    </Table>
  );
}
