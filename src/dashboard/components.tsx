/** Components that several views share: tables, forms, errors, and buttons that ask before an irreversible action. */
import { cloneElement, toChildArray, type ComponentChildren, type RefObject, type VNode } from "preact";
import { useEffect, useId, useRef } from "preact/hooks";
import { askNode, AnsweredError, type Question } from "./ask.ts";
import { announce } from "./announce.ts";
import { shown, spanText } from "./format.ts";
import { type Asked, useAction } from "./use-answer.ts";

export function ErrorMessage({ error }: { readonly error: Error | undefined }) {
  const isAnswered = error instanceof AnsweredError;
  const { message, remedy } = isAnswered ? error : { message: "The node does not answer.", remedy: "" };
  useEffect(() => {
    // A page with views announces a silent node by itself.
    if (error && (isAnswered || document.querySelector("header nav") === null)) announce(`${message} ${remedy}`);
  }, [error === undefined, message]);
  if (error === undefined) return null;
  return (
    <p class="trouble">
      {message}
      {remedy !== "" && <span class="soft remedy"> {remedy}</span>}
    </p>
  );
}

/** Says why an answer is missing, old or incomplete. */
export function Status({ asked: { answer, error, ageMs } }: { readonly asked: Asked<object> }) {
  const { gaps = [] } = (answer ?? {}) as { readonly gaps?: readonly string[] };
  if (error !== undefined) return <ErrorMessage error={error} />;
  if (answer === undefined) return <p class="soft">Reading …</p>;
  const late = ageMs < 12_000 ? [] : [`This was read ${spanText(ageMs)} ago, because the node is slow to answer.`];
  return [...late, ...gaps].map((text, i) => (
    <p key={i} class="trouble">
      {shown(text)}
    </p>
  ));
}

/** The text of a form's field, without the spaces around it. */
export function fieldOf({ target }: SubmitEvent, name: string): string {
  return String(new FormData(target as HTMLFormElement).get(name)).trim();
}

interface SearchFormProps {
  readonly title: string;
  readonly name?: string;
  readonly button?: string;
  readonly value: string | undefined;
  search(text: string): void;
}

export function SearchForm({ title, name = "text", button = "Search", value = "", search }: SearchFormProps) {
  return (
    <search>
      <form class="find" onSubmit={(event) => search(fieldOf(event, name))}>
        <label>
          {title} <input key={location.hash} type="search" name={name} defaultValue={value} spellcheck={false} />
        </label>
        <button type="submit">{button}</button>
      </form>
    </search>
  );
}

interface PagerProps {
  readonly steps: Readonly<Record<string, (() => void) | false | undefined>>;
  readonly isFixed?: boolean;
  readonly isEmpty?: boolean;
  readonly children?: ComponentChildren;
}

/**
 * Buttons that turn pages. A step without a function is inactive. `isFixed` keeps them at the bottom of the window,
 * where no page moves them. With `isEmpty`, the first step is taken at once, because the page has lost its rows.
 */
export function Pager({ steps, isFixed = true, isEmpty = false, children }: PagerProps) {
  const [back] = Object.values(steps);
  useEffect(() => {
    if (isEmpty && back) back();
  }, [isEmpty]);
  const turn = (step: () => void): void => {
    step();
    if (isFixed) scrollTo(0, 0);
  };
  return (
    <p class={isFixed ? "pages fixed" : "pages"}>
      {Object.entries(steps).map(([label, step]) => (
        <Button key={label} isDisabled={!step} onClick={() => step && turn(step)}>
          {label}
        </Button>
      ))}
      {children}
    </p>
  );
}

interface ButtonProps {
  readonly isDisabled?: boolean;
  /** The action is irreversible. */
  readonly isIrreversible?: boolean;
  /** The name for screen readers, if the visible label is not enough. */
  readonly about?: string;
  onClick(): void;
  readonly children: ComponentChildren;
}

/** An inactive button uses `aria-disabled`, because `disabled` would take the focus away from it. */
export function Button({ isDisabled = false, isIrreversible = false, about, onClick, children }: ButtonProps) {
  return (
    <button
      type="button"
      class={isIrreversible ? "grave" : ""}
      aria-label={about}
      aria-disabled={isDisabled || undefined}
      onClick={isDisabled ? undefined : onClick}
    >
      {children}
    </button>
  );
}

type Row = VNode<{ readonly children: ComponentChildren }>;

/** A pointer that rests on a busy table does not keep more rows than this. */
const maxHeldRows = 200;

interface TableProps {
  readonly name: string;
  readonly heads: readonly string[];
  readonly none?: ComponentChildren;
  readonly running?: readonly unknown[];
  readonly children: ComponentChildren;
}

/**
 * `heads`: the titles of the columns; those that begin with a blank hold numbers, and an empty one buttons. `children`: a `tr` with a
 * key for each row. On a phone the cells of a row are below each other, and each number has its title beside it.
 *
 * While the pointer is on a table with buttons, its rows keep their positions: new ones are added at the end, and
 * those that are gone are marked. The rows whose keys are in `running` stay in any case. `none` stands for an empty table.
 */
export function Table({ name, heads, none, running = [], children }: TableProps) {
  const area = useRef<HTMLDivElement>(null);
  const rows = useRef<readonly Row[]>([]);
  const hasButtons = heads.includes("");
  const present = new Map((toChildArray(children) as Row[]).map((row) => [row.key, row]));
  const isHeld =
    hasButtons && rows.current.length < maxHeldRows && area.current?.matches(":hover, :has(:popover-open)");
  const staying = rows.current.filter(
    ({ key }) => isHeld || running.includes(key) || (running.length > 0 && present.has(key)),
  );
  rows.current = [...new Map([...staying.map((row) => [row.key, row] as const), ...present]).values()];
  if (rows.current.length === 0) return none && <p>{none}</p>;
  return (
    // A scrollable area must be reachable by keyboard, either through its buttons or itself.
    <div class="table" ref={area} tabIndex={hasButtons ? undefined : 0}>
      <table aria-label={name}>
        <thead>
          <tr>
            {heads.map((head, i) => (
              <th key={i} scope="col" class={head.startsWith(" ") ? "number" : ""}>
                {head === "" ? <span class="unseen">Actions</span> : head.trim()}
              </th>
            ))}
          </tr>
        </thead>
        <tbody>
          {rows.current.map((row) => {
            const state = present.has(row.key) ? "" : running.includes(row.key) ? "running" : "gone";
            const cells = (toChildArray(row.props.children) as VNode[]).map((cell, i) =>
              state && heads[i] === ""
                ? cloneElement(cell, {}, <span class="mark">{state}</span>)
                : cloneElement(cell, { "data-title": heads[i]!.trim() }),
            );
            return cloneElement(row, { class: state }, cells);
          })}
        </tbody>
      </table>
    </div>
  );
}

/** Opens a `Popup` and focuses its first button or field. */
export function openPopup({ current }: RefObject<HTMLDialogElement | null>): void {
  current!.showPopover();
  current!.querySelector<HTMLElement>("input, button")!.focus();
}

interface PopupProps {
  readonly dialogRef: RefObject<HTMLDialogElement | null>;
  readonly title: string;
  readonly text?: string;
  readonly children: ComponentChildren;
}

/**
 * A dialog over the page, which closes on Escape or when it loses the focus. It is not modal, because a modal dialog
 * hides the page from screen readers, and Orca then fails to announce the dialog.
 */
export function Popup({ dialogRef, title, text, children }: PopupProps) {
  const id = useId();
  return (
    <dialog
      ref={dialogRef}
      popover="auto"
      aria-labelledby={`${id}-title`}
      aria-describedby={text === undefined ? undefined : `${id}-text`}
      onFocusOut={({ relatedTarget, currentTarget }) =>
        relatedTarget !== null && !currentTarget.contains(relatedTarget as Node) && currentTarget.hidePopover()
      }
    >
      <h2 id={`${id}-title`}>{title}</h2>
      {text !== undefined && <p id={`${id}-text`}>{text}</p>}
      {children}
    </dialog>
  );
}

/** The buttons of a `Popup` that asks before an irreversible action. Both close it. */
export function Answers({ label, confirm }: { readonly label: string; confirm(): void }) {
  return (
    <form class="answers" onSubmit={({ currentTarget }) => currentTarget.closest("dialog")!.hidePopover()}>
      <button type="submit">Leave it</button>
      <button type="submit" class="grave" onClick={confirm}>
        {label}
      </button>
    </form>
  );
}

interface ActionProps {
  readonly label: string;
  readonly command: Question;
  /** The consequences of an irreversible action, which the operator must confirm. */
  readonly warning?: string;
  /** The object of the action, such as `letter 17`. */
  readonly about: string;
  /** The announcement after the action has succeeded. */
  readonly result: string;
  /** Reloads the view after the action. */
  done(): Promise<void>;
}

export function ActionButton({ label, about, warning, command, result, done }: ActionProps) {
  const popup = useRef<HTMLDialogElement>(null);
  const { isBusy, error, run } = useAction();
  const act = async (): Promise<void> => {
    await askNode(command);
    announce(result);
    await done();
  };
  return (
    <>
      <Button
        about={`${label} ${about}`}
        isDisabled={isBusy}
        isIrreversible={warning !== undefined}
        onClick={() => (warning === undefined ? run(act) : openPopup(popup))}
      >
        {label}
        {warning !== undefined && "…"}
      </Button>
      {warning !== undefined && (
        <Popup dialogRef={popup} title={`${label} ${about}?`} text={warning}>
          <Answers label={label} confirm={() => run(act)} />
        </Popup>
      )}
      <ErrorMessage error={error} />
    </>
  );
}

/** For a form with a token. */
export function RememberChoice({ isChosen }: { readonly isChosen: boolean }) {
  return (
    <label>
      <input type="checkbox" name="remember" defaultChecked={isChosen} /> Remember it in this browser until I sign out
    </label>
  );
}
