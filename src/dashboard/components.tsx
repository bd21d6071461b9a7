/** Components that several views share: tables, errors, and buttons that ask before an irreversible action. */
import { cloneElement, toChildArray, type ComponentChildren, type RefObject, type VNode } from "preact";
import { useEffect, useId, useRef, useState } from "preact/hooks";
import { askNode, AnsweredError, type Command } from "./ask.ts";
import { announce } from "./announce.ts";

export function ErrorMessage({ error }: { readonly error: Error | undefined }) {
  const { message, remedy } =
    error instanceof AnsweredError ? error : { message: "The node does not answer.", remedy: "" };
  useEffect(() => {
    if (error !== undefined) announce(`${message} ${remedy}`);
  }, [error === undefined, message]);
  if (error === undefined) return null;
  return (
    <p class="trouble">
      {message}
      {remedy !== "" && <span class="soft remedy"> {remedy}</span>}
    </p>
  );
}

/** An inactive button uses `aria-disabled`, because `disabled` would take the focus away from it. */
export function Button({
  isDisabled = false,
  isIrreversible = false,
  about,
  onClick,
  children,
}: {
  readonly isDisabled?: boolean;
  /** The action is irreversible. */
  readonly isIrreversible?: boolean;
  /** The name for screen readers, if the visible label is not enough. */
  readonly about?: string;
  onClick(): void;
  readonly children: ComponentChildren;
}) {
  return (
    <button
      type="button"
      class={isIrreversible ? "grave" : ""}
      aria-label={about}
      aria-disabled={isDisabled || undefined}
      onClick={() => {
        if (!isDisabled) onClick();
      }}
    >
      {children}
    </button>
  );
}

/**
 * `heads`: the titles of the columns; those that begin with a blank hold numbers, and an empty one buttons. `children`: a `tr` for
 * each row. On a phone the cells of a row are below each other, and each number has its title beside it.
 */
export function Table({
  name,
  heads,
  children,
}: {
  readonly name: string;
  readonly heads: readonly string[];
  readonly children: ComponentChildren;
}) {
  const rows = toChildArray(children) as VNode<{ readonly children: ComponentChildren }>[];
  return (
    // A scrollable area must be reachable by keyboard, either through its buttons or itself.
    <div class="table" tabIndex={heads.includes("") ? undefined : 0}>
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
          {rows.map((row) => {
            const cells = toChildArray(row.props.children) as VNode<{ "data-title"?: string }>[];
            return cloneElement(
              row,
              {},
              cells.map((cell, i) => cloneElement(cell, { "data-title": heads[i]!.trim() })),
            );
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

/**
 * A dialog over the page, which closes on Escape or when it loses the focus. It is not modal, because a modal dialog
 * hides the page from screen readers, and Orca then fails to announce the dialog.
 */
export function Popup({
  dialogRef,
  title,
  text,
  children,
}: {
  readonly dialogRef: RefObject<HTMLDialogElement | null>;
  readonly title: string;
  readonly text?: string;
  readonly children: ComponentChildren;
}) {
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

export interface OperatorAction {
  readonly label: string;
  readonly command: Command;
  /** The consequences of an irreversible action, which the operator must confirm. */
  readonly warning?: string;
  /** The object of the action, such as `letter 17`. */
  readonly about: string;
  /** The announcement after the action has succeeded. */
  readonly result: string;
}

/** `done` reloads the view after the action. */
export function ActionButton({ action, done }: { readonly action: OperatorAction; done(): Promise<void> }) {
  const popup = useRef<HTMLDialogElement>(null);
  const [error, setError] = useState<Error>();
  const [isBusy, setBusy] = useState(false);
  const { label, about, warning, command, result } = action;
  const act = async (): Promise<void> => {
    popup.current?.hidePopover();
    setBusy(true);
    setError(undefined);
    await askNode(command).then(() => {
      announce(result);
      return done();
    }, setError);
    setBusy(false);
  };
  return (
    <>
      <Button
        about={`${label} ${about}`}
        isDisabled={isBusy}
        isIrreversible={warning !== undefined}
        onClick={() => (warning === undefined ? void act() : openPopup(popup))}
      >
        {label}
        {warning !== undefined && "…"}
      </Button>
      {warning !== undefined && (
        <Popup dialogRef={popup} title={`${label} ${about}?`} text={warning}>
          <p class="answers">
            <Button onClick={() => popup.current!.hidePopover()}>Leave it</Button>
            <Button isIrreversible onClick={() => void act()}>
              {label}
            </Button>
          </p>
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
