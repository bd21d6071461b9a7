/**
 * The script of the page that trace-html.ts writes. Draws lanes and arrows, shows the chosen event, moves between
 * events by keys, and hides the events that are not wanted. Runs in a browser (tsconfig.page.json); the build removes
 * its types, and nothing imports it. Names and messages are only ever inserted as text nodes; the drawing is made from
 * numbers alone.
 */
import type { MessagePath, PageTrace } from "./counterexample.ts";

const element = (id: string): HTMLElement => document.getElementById(id)!;
const trace = JSON.parse(element("trace").textContent!) as PageTrace;
const { steps, messages, nodes } = trace;
const last = steps.length - 1;
const rowHeight = 24;
const gutter = 52;
const loopRoom = trace.circleFrom === undefined ? 0 : 22;
const list = element("steps");
const scroller = element("scroller");
const diagram = element("diagram");
const lanes = element("lanes");
const details = element("details");
const find = element("find") as HTMLInputElement;
const rows = [...list.children] as HTMLElement[];
/** The text of each row in lower case. The list is built at the first search. */
let texts: readonly string[] | undefined;
const hidden = new Set<string>();
let needle = "";
/** The step whose causes alone are shown, or -1 for no such filter. */
let causesOf = -1;
let chosen = -1;
/**
 * `visible` has the steps that are shown, `rowY` the vertical position of each shown step, and `x` the horizontal
 * position of each shown node.
 */
let visible: number[] = [];
let rowY: number[] = [];
let x = new Map<string, number>();
let clientX = 0;
/** The vertical range of the diagram that is drawn, in pixels. */
let drawnFrom = 0;
let drawnTo = 0;
const hasClients = trace.clients.length > 0;

/** The messages that each step sent. The next list has the message that each step consumed. */
const sent: readonly number[][] = steps.map(() => []);
const consumed: number[] = [];
messages.forEach((message, index) => {
  sent[message.sentAt].push(index);
  if (message.consumedAt !== undefined) consumed[message.consumedAt] = index;
});

// ---- which events are shown

/**
 * Every step that the given one could depend on, and the step itself: earlier steps on its node, the step that sent its
 * message, earlier answers to its client, and everything that these could depend on.
 */
function past(step: number): ReadonlySet<number> {
  const before: number[][] = [];
  const lastOn = new Map<string, number>();
  const lastOf = new Map<string, number>();
  steps.forEach((each, at) => {
    const direct: number[] = [];
    if (each.node !== "") direct.push(lastOn.get(each.node) ?? 0);
    if (each.sentBy !== undefined) direct.push(each.sentBy);
    const previous = each.client === undefined ? undefined : lastOf.get(each.client);
    if (previous !== undefined) direct.push(previous);
    before.push(direct);
    if (each.node !== "") lastOn.set(each.node, at);
    for (const { client } of each.answered) lastOf.set(client, at);
  });
  // The violation at the end may involve several nodes, so it depends on the last change of each.
  const changed = new Map<string, number>();
  if (step === last)
    for (const [at, { node, changes }] of steps.entries()) if (changes.length > 0) changed.set(node, at);
  const found = new Set([step, ...changed.values()]);
  for (const each of found) for (const cause of before[each]!) found.add(cause);
  return found;
}

/** Applies the filters to the rows, and lays out the diagram again. */
function arrange(): void {
  const causes = causesOf < 0 ? undefined : past(causesOf);
  if (needle !== "") texts ??= rows.map((row) => row.textContent!.toLowerCase());
  visible = [];
  rowY = [];
  rows.forEach((row, at) => {
    const isShown =
      !hidden.has(steps[at]!.node) &&
      (causes === undefined || causes.has(at)) &&
      (needle === "" || texts![at]!.includes(needle));
    if (row.hidden === isShown) row.hidden = !isShown;
    if (!isShown) return;
    rowY[at] = visible.length * rowHeight + rowHeight / 2;
    visible.push(at);
  });
  const shown = nodes.filter((node) => !hidden.has(node));
  const columns = shown.length + (hasClients ? 1 : 0);
  const width = Math.max(24, Math.min(84, Math.floor(480 / Math.max(1, columns))));
  const left = gutter + loopRoom + width / 2;
  clientX = left;
  x = new Map(shown.map((node, index) => [node, left + (index + (hasClients ? 1 : 0)) * width]));
  const total = gutter + loopRoom + columns * width;
  document.documentElement.style.setProperty("--lanes", `${total}px`);
  drawLanes(width);
  diagram.setAttribute("width", String(total));
  diagram.setAttribute("height", String(visible.length * rowHeight));
  drawnFrom = 0;
  drawnTo = 0;
  draw();
  element("none").hidden = visible.length > 0;
  element("all").hidden = shown.length === nodes.length;
}

// ---- the drawing

function drawLanes(width: number): void {
  lanes.textContent = "";
  lanes.className = width < 56 ? "narrow" : "";
  const add = (name: string, at: number, className: string): void => {
    const span = make("span", className, name);
    span.title = name;
    span.style.left = `${at}px`;
    if (width >= 56) span.style.width = `${width - 4}px`;
    lanes.appendChild(span);
  };
  if (hasClients) add(trace.clients.length === 1 ? trace.clients[0] : "clients", clientX, "");
  for (const [node, at] of x) add(node, at, colour(node));
}

function colour(node: string): string {
  return `c${nodes.indexOf(node) % trace.colours}`;
}

/** Rounds a coordinate to one decimal. */
function number(value: number): number {
  return Math.round(value * 10) / 10;
}

function path(id: string, kind: string, shape: string): string {
  return `<path${id === "" ? "" : ` id="${id}"`} class="${kind}" d="${shape}"/>`;
}

function line(x1: number, y1: number, x2: number, y2: number): string {
  return `M${number(x1)} ${number(y1)}L${number(x2)} ${number(y2)}`;
}

/** A line with an arrowhead, as one shape. The head ends `room` before the end of the line, where a dot is. */
function arrow(x1: number, y1: number, x2: number, y2: number, room: number): string {
  const length = Math.hypot(x2 - x1, y2 - y1) || 1;
  const dx = (x2 - x1) / length;
  const dy = (y2 - y1) / length;
  const ex = x2 - dx * room;
  const ey = y2 - dy * room;
  const bx = ex - dx * 8;
  const by = ey - dy * 8;
  return `${line(x1, y1, bx, by) + line(ex, ey, bx - dy * 3.4, by + dx * 3.4)}L${number(bx + dy * 3.4)} ${number(by - dx * 3.4)}Z`;
}

function cross(cx: number, cy: number, size: number): string {
  return line(cx - size, cy - size, cx + size, cy + size) + line(cx - size, cy + size, cx + size, cy - size);
}

/** The arrow of a message. If one of its ends is not shown or not in this trace, only the other end is drawn. */
function messageMarkup(message: MessagePath, index: number): string {
  const y1 = rowY[message.sentAt];
  const y2 = message.consumedAt === undefined ? undefined : rowY[message.consumedAt];
  if (y1 === undefined && y2 === undefined) return "";
  const id = `w${index}`;
  const own = colour(message.from);
  const from = x.get(message.from);
  const to = x.get(message.to);
  const aside = 22 * Math.sign(nodes.indexOf(message.to) - nodes.indexOf(message.from));
  const down = 11;
  if (y1 !== undefined && y2 !== undefined && from !== undefined && to !== undefined)
    return path(id, `way ${own}`, arrow(from, y1, to, y2, 6));
  if (y1 !== undefined && from !== undefined)
    return (
      path(id, `way under ${own}`, line(from, y1, from + aside, y1 + down)) +
      (message.isLost ? path("", "cross", cross(from + aside, y1 + down, 3)) : "")
    );
  if (y2 !== undefined && to !== undefined)
    return path(id, `way under ${own}`, arrow(to - aside, y2 - down, to, y2, 6));
  return "";
}

function stepMarkup(at: number): string {
  const step = steps[at];
  const y = rowY[at];
  if (step.node === "") return "";
  const here = x.get(step.node)!;
  let shape = "";
  const isBoth = step.client !== undefined && step.answered.length > 0;
  if (step.client !== undefined) shape += arrow(clientX, y - (isBoth ? 3 : 0), here, y - (isBoth ? 3 : 0), 6);
  if (step.answered.length > 0) shape += arrow(here, y + (isBoth ? 4 : 0), clientX, y + (isBoth ? 4 : 0), 2);
  const markup = shape === "" ? "" : path(`k${at}`, "call", shape);
  if (step.isCrash) return markup + path("", "cross", cross(here, y, 6));
  const kind = step.from === undefined && step.client === undefined ? "dot inner " : "dot ";
  return `${markup}<circle class="${kind}${step.threw === undefined ? "" : "threw "}${colour(step.node)}" cx="${number(here)}" cy="${y}" r="4.5"/>`;
}

function loopMarkup(): string {
  const { circleFrom } = trace;
  if (circleFrom === undefined) return "";
  const inside = visible.filter((at) => at > circleFrom);
  if (inside.length === 0) return "";
  let top = rowY[inside[0]!]!;
  let bottom = rowY[inside.at(-1)!]!;
  const a = gutter + 14;
  const b = gutter + 4;
  if (top === bottom) {
    top -= 7;
    bottom += 7;
  }
  const bow = `M${a} ${bottom}H${b + 5}Q${b} ${bottom} ${b} ${bottom - 5}V${top + 5}Q${b} ${top} ${b + 5} ${top}H${a - 4}`;
  return path("", "loop", bow) + path("", "loophead", `M${a + 4} ${top}l-8 -4.5v9Z`);
}

/**
 * Draws only what is in sight and as much again above and below, because a long trace has more arrows than a browser
 * can draw at once.
 */
function draw(): void {
  const top = scroller.scrollTop;
  const bottom = top + scroller.clientHeight;
  const height = visible.length * rowHeight;
  if (drawnTo > 0 && (drawnFrom === 0 || top >= drawnFrom) && (drawnTo >= height || bottom <= drawnTo)) return;
  drawnFrom = Math.max(0, top - scroller.clientHeight);
  drawnTo = bottom + scroller.clientHeight;
  const markup: string[] = [];
  const begin = rowY[0] ?? 0;
  if (hasClients) markup.push(path("", "lane", line(clientX, 0, clientX, height)));
  for (const [node, at] of x) markup.push(path("", `lane ${colour(node)}`, line(at, begin, at, height)));
  if (rowY[0] !== undefined && x.size > 0)
    markup.push(path("", "birth", line(Math.min(...x.values()) - 8, begin, Math.max(...x.values()) + 8, begin)));
  messages.forEach((message, index) => {
    const y1 = rowY[message.sentAt];
    const y2 = message.consumedAt === undefined ? undefined : rowY[message.consumedAt];
    const from = y1 ?? y2;
    const to = y2 ?? (y1 === undefined ? undefined : y1 + rowHeight);
    if (from !== undefined && to !== undefined && from <= drawnTo && to >= drawnFrom)
      markup.push(messageMarkup(message, index));
  });
  const end = Math.min(visible.length, Math.ceil(drawnTo / rowHeight));
  for (let row = Math.floor(drawnFrom / rowHeight); row < end; row++) markup.push(stepMarkup(visible[row]));
  markup.push(loopMarkup());
  diagram.innerHTML = markup.join("");
  highlight(chosen, true);
}

function highlight(step: number, isOn: boolean): void {
  if (step < 0) return;
  const ids = [`k${step}`, ...sent[step]!.map((message) => `w${message}`)];
  if (consumed[step] !== undefined) ids.push(`w${consumed[step]}`);
  for (const id of ids) document.getElementById(id)?.classList.toggle("on", isOn);
}

// ---- the chosen event

function choose(step: number, scrolls: boolean): void {
  const row = rows[step];
  if (row === undefined) return;
  if (row.hidden) showAll();
  if (chosen >= 0) rows[chosen]!.setAttribute("aria-selected", "false");
  highlight(chosen, false);
  chosen = step;
  row.setAttribute("aria-selected", "true");
  list.setAttribute("aria-activedescendant", `s${step}`);
  highlight(step, true);
  showStep(step);
  if (scrolls) reveal(rowY[step]!);
}

function reveal(y: number): void {
  const top = y - rowHeight * 2.5;
  const bottom = y + rowHeight * 2.5;
  const room = scroller.clientHeight - lanes.offsetHeight;
  if (top < scroller.scrollTop) scroller.scrollTop = top;
  else if (bottom > scroller.scrollTop + room) scroller.scrollTop = bottom - room;
}

function showAll(): void {
  hidden.clear();
  needle = "";
  causesOf = -1;
  find.value = "";
  element("causes").setAttribute("aria-pressed", "false");
  for (const button of document.querySelectorAll(".node")) button.setAttribute("aria-pressed", "true");
  arrange();
}

function make<Tag extends keyof HTMLElementTagNameMap>(
  tag: Tag,
  className: string,
  text?: string,
): HTMLElementTagNameMap[Tag] {
  const made = document.createElement(tag);
  if (className !== "") made.className = className;
  if (text !== undefined) made.textContent = text;
  return made;
}

function goTo(step: number): HTMLElement {
  const button = make("button", "go", `step ${step}`);
  button.type = "button";
  button.addEventListener("click", () => jumpTo(step));
  return button;
}

function jumpTo(step: number): void {
  choose(step, true);
  list.focus();
}

function section(title: string, items: readonly (readonly (string | HTMLElement)[])[]): void {
  if (items.length === 0) return;
  const list = make("ul", "");
  for (const pieces of items) {
    const item = make("li", "");
    item.append(...pieces);
    list.append(item);
  }
  details.append(make("h3", "", title), list);
}

/** Colours a line that says what changed: "a.b: 1 -> 2", "a.b: 1, new", "a.b: gone, was 1", "+ ...", "- ..." */
function change(text: string): HTMLElement[] {
  if (text.startsWith("+ ")) return [make("code", "is", text)];
  if (text.startsWith("- ")) return [make("code", "was", text)];
  const colon = text.indexOf(": ");
  const arrowAt = text.indexOf(" -> ", colon);
  if (colon < 0) return [make("code", "", text)];
  const head = make("code", "", text.slice(0, colon + 2));
  const rest = text.slice(colon + 2);
  if (rest.startsWith("gone, was ")) return [head, make("code", "was", rest)];
  if (rest.endsWith(", new")) return [head, make("code", "is", rest)];
  if (arrowAt < 0) return [head, make("code", "", rest)];
  return [
    head,
    make("code", "was", text.slice(colon + 2, arrowAt)),
    make("code", "", " → "),
    make("code", "is", text.slice(arrowAt + 4)),
  ];
}

function box(className: string, text: string): void {
  details.append(make("div", `box ${className}`, text));
}

function showStep(at: number): void {
  const step = steps[at]!;
  details.textContent = "";
  const head = make("h2", step.node === "" ? "" : colour(step.node), `Step ${at}`);
  if (step.node !== "") head.append(" · ", make("b", "", step.node));
  const said = make("p", "");
  said.append(make("code", "", step.what));
  details.append(head, said);
  if (step.threw !== undefined) box("", `threw ${step.threw}`);
  if (step.isCrash) box("", "Its state is lost, and so is what was under way from it and to it.");
  if (at === trace.criticalAt)
    box("critical", "The critical transition: after it, the property can no longer become true.");
  if (trace.circleFrom !== undefined && at === last)
    box(
      "circle",
      `This state is the same as after step ${trace.circleFrom}: the steps in between can repeat for ever.`,
    );
  if (trace.circleFrom === undefined && at === last) box("", trace.what.split("\n", 1)[0]!);
  const message = messages[consumed[at] ?? -1];
  if (message !== undefined)
    section("Consumed", [[make("code", "", message.what), ` from ${message.from}`, goTo(message.sentAt)]]);
  if (step.client !== undefined) section("Called by", [[`client ${step.client}`]]);
  section(
    "Sent",
    sent[at]!.map((index) => {
      const each = messages[index]!;
      const pieces: (string | HTMLElement)[] = [make("code", "", each.what), ` to ${each.to}`];
      if (step.node === "") pieces.push(` from ${each.from}`);
      pieces.push(
        each.consumedAt === undefined
          ? make("span", "soft", each.isLost ? " (lost in a crash)" : " (still under way at the end)")
          : goTo(each.consumedAt),
      );
      return pieces;
    }),
  );
  section(
    "Answered",
    step.answered.map((answer) => [`client ${answer.client} gets `, make("code", "", answer.what)]),
  );
  section("Changed", step.changes.map(change));
  if (step.changes.length === 0 && step.node !== "") details.append(make("p", "soft", "It changed nothing."));
  const others =
    step.of === 1 ? "Nothing else could have happened." : `One of ${step.of} turns that could have happened.`;
  if (step.node !== "") details.append(make("p", "soft", others));
}

// ---- keys and buttons

function move(by: number): void {
  const at = visible.indexOf(chosen);
  if (visible.length > 0) choose(visible[Math.max(0, Math.min(visible.length - 1, at + by))]!, true);
}

function toggleCauses(): void {
  causesOf = causesOf < 0 ? chosen : -1;
  element("causes").setAttribute("aria-pressed", String(causesOf >= 0));
  arrange();
  if (rowY[chosen] !== undefined) reveal(rowY[chosen]!);
}

const keys: Readonly<Record<string, () => void>> = {
  ArrowDown: () => move(1),
  ArrowUp: () => move(-1),
  j: () => move(1),
  k: () => move(-1),
  PageDown: () => move(15),
  PageUp: () => move(-15),
  Home: () => move(-Infinity),
  End: () => move(Infinity),
  ArrowLeft() {
    const message = messages[consumed[chosen] ?? -1];
    if (message !== undefined) choose(message.sentAt, true);
  },
  ArrowRight() {
    const next = sent[chosen]!.flatMap((message) => messages[message]!.consumedAt ?? []);
    if (next.length > 0) choose(Math.min(...next), true);
  },
  c: toggleCauses,
  "/": () => find.focus(),
};

document.addEventListener("keydown", (event) => {
  if (event.ctrlKey || event.metaKey || event.altKey) return;
  if (event.target === find) {
    if (event.key === "Escape" || event.key === "Enter") list.focus();
    return;
  }
  if (!Object.hasOwn(keys, event.key)) return;
  event.preventDefault();
  keys[event.key]!();
});
list.addEventListener("click", (event) => {
  const row = (event.target as Element).closest("li");
  if (row !== null) choose(rows.indexOf(row), false);
});
document.querySelector(".nodes")!.addEventListener("click", (event) => {
  const button = (event.target as Element).closest("button");
  if (button === null) return;
  if (button.id === "all") return showAll();
  const node = nodes[Number(button.dataset["node"])]!;
  if (hidden.has(node)) hidden.delete(node);
  else hidden.add(node);
  button.setAttribute("aria-pressed", String(!hidden.has(node)));
  arrange();
});
for (const button of document.querySelectorAll<HTMLElement>(".mark"))
  button.addEventListener("click", () => jumpTo(Number(button.dataset["step"])));
element("causes").addEventListener("click", toggleCauses);
find.addEventListener("input", () => {
  needle = find.value.trim().toLowerCase();
  arrange();
});

scroller.addEventListener("scroll", draw, { passive: true });
window.addEventListener("resize", draw);
arrange();
const asked = Number(/^#s(\d+)$/.exec(location.hash)?.[1] ?? -1);
choose(rows[asked] === undefined ? last : asked, true);
list.focus({ preventScroll: true });
document.documentElement.dataset["ready"] = String(Math.round(performance.now()));
