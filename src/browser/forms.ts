/** Handles the submissions of a form, so that a user's second try takes effect once. calls.ts has the part that keeps an idempotency key. */

/**
 * What `submitOnce` needs of an HTMLFormElement.
 * @group Supporting types
 */
export interface PageForm {
  /** Is used to notice typing while a submission has no outcome. */
  addEventListener(type: "beforeinput", listener: (event: { readonly target: unknown }) => void): void;
  /** Is called when the outcome is known. */
  removeEventListener(type: "beforeinput", listener: (event: { readonly target: unknown }) => void): void;
  /** Is "true" while a submission has no outcome. */
  ariaBusy: string | null;
  /** Is called after a success, unless the user has typed meanwhile. */
  reset(): void;
}

/** For each form and each content that is on its way: its outcome, and the fields in which the user has typed since. */
const pendingOf = new WeakMap<PageForm, Map<string, { outcome: Promise<void>; edited: Set<unknown> }>>();

const dataOf = (form: PageForm): FormData => Reflect.construct(FormData, [form]);
const contentOf = (form: PageForm): string =>
  JSON.stringify([...dataOf(form).values()].map((value) => (value instanceof File ? value.name : value)));

/**
 * Calls `send` with the fields of a form. Call it while the form's `submit` event is handled. The same content is not sent again until its outcome
 * is known, and gets that outcome. Other content may follow at once, so typing replaces the text that was sent. A success resets the form.
 * @example
 * const auth = loginClient("/auth");
 * const logIn = (form: PageForm) =>
 *   submitOnce(form, (fields) => auth("sign-in/email", fields));
 */
export function submitOnce(form: PageForm, send: (fields: Record<string, string>) => unknown): Promise<void> {
  const pending = pendingOf.get(form) ?? pendingOf.set(form, new Map()).get(form)!;
  const content = contentOf(form);
  const first = pending.get(content);
  first?.edited.clear();
  if (first) return first.outcome;
  const fields = Object.fromEntries(dataOf(form)) as Record<string, string>;
  const edited = new Set<unknown>();
  function replaceSent({ target }: { readonly target: unknown }): void {
    const field = target as { name: string; value: string };
    if (!edited.has(field) && field.value === fields[field.name]) field.value = "";
    edited.add(field);
  }
  form.addEventListener("beforeinput", replaceSent);
  form.ariaBusy = "true";
  const outcome = new Promise((resolve) => resolve(send(fields)))
    .then(() => void (edited.size === 0 && contentOf(form) === content && form.reset()))
    .finally(() => {
      form.removeEventListener("beforeinput", replaceSent);
      pending.delete(content);
      form.ariaBusy = `${pending.size > 0}`;
    });
  pending.set(content, { outcome, edited });
  return outcome;
}
