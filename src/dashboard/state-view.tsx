/** Shows the current state, or the state after an earlier turn, as a tree that loads its branches when they are opened. Also searches it. */
import { useEffect, useRef, useState } from "preact/hooks";
import { type AnsweredError, askNode, linkToView, viewed } from "./ask.ts";
import type { StateFound } from "../node/operators/dashboard-data.ts";
import type { Inspection } from "../observe/state/inspect.ts";
import type { Sized } from "../observe/format/view.ts";
import { announce } from "./announce.ts";
import { Button, SearchForm, Status } from "./components.tsx";
import { isContainer, kindText, entriesIn, previewText, Value, type ValueEntry } from "./value.tsx";
import { useAnswer } from "./use-answer.ts";
import { bytesText, counted, keyPath, shown, shownWithPaths } from "./format.ts";

const pageSize = 100;

export interface StateLocation {
  readonly path: string;
  /** The stored name with which the path begins, because the path alone may also fit a longer name. Undefined for a typed path. */
  readonly service?: string | undefined;
  /** Undefined for the current state. */
  readonly turn: number | undefined;
  /** The part that has the service, if the view is not about one part. */
  readonly part?: number | undefined;
}

export function linkTo({ path, service, turn }: StateLocation, part?: number): string {
  return linkToView("state", { path: path || undefined, service, turn }, part);
}

function foundText({ found: { length }, more, turn }: StateFound): string {
  const places = more ? `The first ${length} places` : counted(length, "place");
  if (turn === undefined) return `${places} in all parts`;
  return `${places} after turn ${turn.toLocaleString("en")}${viewed.part === undefined ? "" : ` of part ${viewed.part}`}`;
}

/** An earlier state does not change. */
function pollingFor(turn: number | undefined) {
  return turn === undefined ? {} : { everyMs: Infinity };
}

export function StateView({ path, service, turn }: StateLocation) {
  const [text, setText] = useState("");
  const asked = useAnswer<StateFound>(text === "" ? undefined : { command: "search", text, turn }, pollingFor(turn));
  const found = asked.answer;
  useEffect(() => {
    if (found !== undefined) announce(foundText(found));
  }, [found === undefined]);
  return (
    <>
      <h2>State {turn === undefined ? "now" : `after turn ${turn.toLocaleString("en")}`}</h2>
      {turn !== undefined && (
        <a class="beside" href={linkTo({ path, service, turn: undefined })}>
          Show it as it is now
        </a>
      )}
      <SearchForm
        title="Find a name, key or value"
        button="Find"
        value={text}
        search={(typed) => (typed === text ? asked.again() : setText(typed))}
      />
      {text !== "" && <Status asked={asked} />}
      {found !== undefined && <p>{foundText(found)}</p>}
      {found !== undefined && found.found.length > 0 && (
        <ul class="found">
          {found.found.map(({ path: at, service: owner, text, part }) => (
            <li key={`${owner} ${at}`}>
              <a href={linkTo({ path: at, service: owner, turn }, part)}>{shownWithPaths(at, [owner])}</a>{" "}
              <code>{shownWithPaths(text, [owner])}</code>
            </li>
          ))}
        </ul>
      )}
      {path !== "" && (
        <>
          <h3 class="path">
            <code>{shownWithPaths(path, [service])}</code>
          </h3>
          <a class="beside" href={linkTo({ path: "", turn })}>
            All services
          </a>
        </>
      )}
      <StateTree key={`${path} ${service} ${turn}`} path={path} service={service} turn={turn} />
    </>
  );
}

export function StateTree(location: StateLocation) {
  return (
    <div class="tree">
      <Branch {...location} />
    </div>
  );
}

/** With the entries of all pages that are shown, and the number of those behind them. */
type BranchPages = Inspection & { readonly entries?: readonly ValueEntry[]; readonly more?: number };

/** The value at a path. Each open branch of the current state is polled, with all its pages. */
function Branch(location: StateLocation) {
  const question = { command: "inspect", ...location, depth: 2, items: pageSize, pending: false, skip: 0 } as const;
  const pageCount = useRef(1);
  const complete = async (first: Inspection): Promise<BranchPages> => {
    // An entry may move from one page to the next between two requests.
    const entries = new Map<unknown, ValueEntry>();
    let { view } = first;
    for (let page = 1, skip = 0; isContainer(view); page++) {
      for (const entry of entriesIn(view, skip)) {
        entries.set(entry.step ?? skip, entry);
        skip++;
      }
      if (page >= pageCount.current || !view.more)
        return { ...first, entries: [...entries.values()], more: view.more ?? 0 };
      ({ view } = await askNode<Inspection>({ ...question, skip }));
    }
    return first;
  };
  const asked = useAnswer<BranchPages>(question, { ...pollingFor(location.turn), complete });
  const { view, measured, entries, more = 0 } = asked.answer ?? {};
  const showMore = (): void => {
    pageCount.current++;
    void asked.again();
  };
  if (view === undefined || (asked.error as AnsweredError | undefined)?.code === "MK_PATH_UNKNOWN")
    return <Status asked={asked} />;
  return (
    <>
      <Status asked={asked} />
      {entries === undefined && <Value view={view} />}
      {entries?.length === 0 && isContainer(view) && <p class="soft">{kindText(view)}, empty</p>}
      <ul class="parts">
        {entries?.map((entry, i) => (
          <Node key={entry.step ?? i} part={entry} location={location} isMeasured={measured === true} />
        ))}
        {more > 0 && (
          <li>
            <Button onClick={showMore}>
              Show {Math.min(pageSize, more)} of {more.toLocaleString("en")} more
            </Button>
          </li>
        )}
      </ul>
    </>
  );
}

/** Sizes are not shown for values with fewer objects. */
const minMeasuredSize = 20;

function sizeText({ objects = 0, bytes = 0 }: Sized): string {
  return objects < minMeasuredSize ? "" : `${counted(objects, "object")}, ${bytesText(bytes)}`;
}

function Node({ part, location, isMeasured }: { part: ValueEntry; location: StateLocation; isMeasured: boolean }) {
  const { name, step, view } = part;
  const [isOpen, setOpen] = useState(false);
  const isService = location.path === "";
  const label = shown(isService ? keyPath(name) : name);
  if (!isContainer(view) || view.size === 0 || step === undefined)
    return (
      <li>
        <span class="name">{label}</span> {isContainer(view) && <span class="kind">{shown(kindText(view))}</span>}
        <Value view={view} />
      </li>
    );
  return (
    <li>
      <details onToggle={({ currentTarget }) => setOpen((currentTarget as HTMLDetailsElement).open)}>
        <summary>
          <span class="name">{label}</span> <span class="kind">{shown(kindText(view))}</span>{" "}
          <span class="soft">{isOpen ? isMeasured && sizeText(view) : shown(previewText(view))}</span>
        </summary>
        {isOpen && (
          <Branch {...location} {...(isService ? { path: name, service: name } : { path: location.path + step })} />
        )}
      </details>
    </li>
  );
}
