/** Shows the current state, or the state after an earlier turn, as a tree that loads its branches when they are opened. Also searches it. */
import { useEffect, useState } from "preact/hooks";
import { askNode, linkToView } from "./ask.ts";
import type { Inspection } from "../observe/state/inspect.ts";
import type { FoundValue } from "../observe/state/search-state.ts";
import type { ContainerView, Sized } from "../observe/format/view.ts";
import { formatName } from "../base/service-key.ts";
import { announce } from "./announce.ts";
import { Button, ErrorMessage } from "./components.tsx";
import { isContainer, kindText, entriesIn, previewText, Value, type ValueEntry } from "./value.tsx";
import { useAnswer } from "./use-answer.ts";
import { bytesText, counted, shown, shownWithPaths } from "./format.ts";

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
  const query = {
    ...(path === "" ? {} : { path }),
    ...(service === undefined ? {} : { service }),
    ...(turn === undefined ? {} : { turn: String(turn) }),
  };
  return linkToView("state", query, part);
}

interface Found {
  readonly found: readonly FoundValue[];
  readonly more: boolean;
  readonly turn: number;
}

function foundText({ found: { length }, more, turn }: Found): string {
  return `${more ? `The first ${length} places` : counted(length, "place")} after turn ${turn.toLocaleString("en")}`;
}

export function StateView({ path, service, turn }: StateLocation) {
  const [found, setFound] = useState<Found>();
  const [error, setError] = useState<Error>();
  const [isBusy, setBusy] = useState(false);
  const search = async (event: SubmitEvent): Promise<void> => {
    event.preventDefault();
    const text = String(new FormData(event.currentTarget as HTMLFormElement).get("text")).trim();
    setFound(undefined);
    setError(undefined);
    if (text === "" || isBusy) return;
    setBusy(true);
    await askNode<Found>({ command: "search", text, ...(turn === undefined ? {} : { turn }) }).then((answer) => {
      setFound(answer);
      announce(foundText(answer));
    }, setError);
    setBusy(false);
  };
  return (
    <>
      <h2>State {turn === undefined ? "now" : `after turn ${turn.toLocaleString("en")}`}</h2>
      {turn !== undefined && (
        <a class="beside" href={linkTo({ path, service, turn: undefined })}>
          Show it as it is now
        </a>
      )}
      <search>
        <form class="find" onSubmit={(event) => void search(event)}>
          <label>
            Find a name, key or value <input type="search" name="text" />
          </label>
          <button type="submit">{isBusy ? "Searching …" : "Find"}</button>
        </form>
      </search>
      <ErrorMessage error={error} />
      {found !== undefined && <p>{foundText(found)}</p>}
      {found !== undefined && found.found.length > 0 && (
        <ul class="found">
          {found.found.map(({ path: at, service: owner, text }) => (
            <li key={`${owner} ${at}`}>
              <a href={linkTo({ path: at, service: owner, turn })}>{shownWithPaths(at)}</a> <code>{shown(text)}</code>
            </li>
          ))}
        </ul>
      )}
      {path !== "" && (
        <>
          <h3 class="path">
            <code>{shownWithPaths(path)}</code>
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

function questionFor({ path, service, turn, part }: StateLocation, skip: number) {
  return {
    command: "inspect",
    path,
    service,
    depth: 2,
    items: pageSize,
    pending: false,
    skip,
    ...(turn === undefined ? {} : { turn }),
    ...(part === undefined ? {} : { part }),
  } as const;
}

/** The value at a path. The current state is polled, and open branches stay open. */
export function StateTree(location: StateLocation) {
  const { answer, error } = useAnswer<Inspection>(questionFor(location, 0), location.turn === undefined ? 5_000 : 0);
  if (answer === undefined) return error === undefined ? <p class="soft">Reading …</p> : <ErrorMessage error={error} />;
  return (
    <div class="tree">
      {isContainer(answer.view) ? (
        <Children location={location} first={answer.view} isMeasured={answer.measured === true} />
      ) : (
        <Value view={answer.view} />
      )}
    </div>
  );
}

/** `isMeasured`: the whole container was measured, so the sizes of its children are exact. */
function Children({
  location,
  first,
  isMeasured,
}: {
  readonly location: StateLocation;
  readonly first: ContainerView;
  readonly isMeasured: boolean;
}) {
  const [later, setLater] = useState<readonly ContainerView[]>([]);
  const [error, setError] = useState<Error>();
  const parts = [first, ...later].flatMap((view, i) => entriesIn(view, i * pageSize));
  const last = later.at(-1) ?? first;
  const readMore = (): Promise<void> =>
    askNode<Inspection>(questionFor(location, parts.length)).then(
      ({ view }) => setLater([...later, view as ContainerView]),
      setError,
    );
  if (parts.length === 0) return <p class="soft">{kindText(first)}, empty</p>;
  return (
    <ul class="parts">
      {parts.map((part) => (
        <Node key={part.name} part={part} location={location} isMeasured={isMeasured} />
      ))}
      {last.more !== undefined && last.more > 0 && (
        <li>
          <Button onClick={() => void readMore()}>
            Show {Math.min(pageSize, last.more)} of {last.more.toLocaleString("en")} more
          </Button>
        </li>
      )}
      <ErrorMessage error={error} />
    </ul>
  );
}

/** Sizes are not shown for values with fewer objects. */
const minMeasuredSize = 20;

function sizeText({ objects = 0, bytes = 0 }: Sized): string {
  return objects < minMeasuredSize ? "" : `${counted(objects, "object")}, ${bytesText(bytes)}`;
}

function Node({
  part: { name, step, view },
  location,
  isMeasured,
}: {
  readonly part: ValueEntry;
  readonly location: StateLocation;
  readonly isMeasured: boolean;
}) {
  const [isOpen, setOpen] = useState(false);
  const isService = location.path === "";
  const label = shown(isService ? formatName(name) : name);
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
          <Opened {...location} {...(isService ? { path: name, service: name } : { path: location.path + step })} />
        )}
      </details>
    </li>
  );
}

function Opened(location: StateLocation) {
  const [answer, setAnswer] = useState<Inspection>();
  const [error, setError] = useState<Error>();
  useEffect(() => {
    void askNode<Inspection>(questionFor(location, 0)).then(setAnswer, setError);
  }, [location.path, location.turn]);
  if (answer === undefined) return error === undefined ? <p class="soft">Reading …</p> : <ErrorMessage error={error} />;
  const { view, measured } = answer;
  return isContainer(view) ? (
    <Children location={location} first={view} isMeasured={measured === true} />
  ) : (
    <Value view={view} />
  );
}
