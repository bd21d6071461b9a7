/**
 * Shows a counterexample as a diagram of time and nodes, in one HTML file that loads nothing from the network. Whatever
 * a message contains is shown as text, never as markup. Events are rows, nodes are columns, and messages are arrows;
 * what the chosen event consumed, sent, answered and changed is shown beside them.
 * The rows are in the file as text, so that they can be read and searched without a script; trace-page.ts draws the
 * arrows.
 */
import { createHash } from "node:crypto";
import { readFileSync } from "node:fs";
import { messagePaths, type Counterexample, type TraceStep, type PageTrace } from "./counterexample.ts";
import { nodeColours, pageStyle } from "./trace-html-style.ts";
import { stepOutcome } from "./trace-table.ts";

const colours = nodeColours.length;

export function traceAsHtml(counterexample: Counterexample, title: string): string {
  const { nodes, clients, property, what, steps, circleFrom, criticalAt, advice } = counterexample;
  const [firstLine, ...rest] = [...what.split("\n"), ...(advice ?? [])];
  // The build puts the script beside this file.
  const pageScript = readFileSync(new URL("./trace-page.js", import.meta.url), "utf8");
  const data: PageTrace = {
    nodes,
    clients,
    circleFrom,
    criticalAt,
    what,
    colours,
    steps: steps.map(({ sent, digest, action, drawn, ...step }, at) => ({ ...step, what: drawnWhat(steps[at]!) })),
    messages: messagePaths(steps),
  };
  // If some text got into the file as markup after all, this policy would keep the browser from running it or loading
  // anything for it.
  const policy = `default-src 'none'; style-src '${hashOf(pageStyle)}'; script-src '${hashOf(pageScript)}'; base-uri 'none'; form-action 'none'`;
  const marks = [
    ...(criticalAt === undefined
      ? []
      : [`<button type="button" class="mark critical" data-step="${criticalAt}">Critical step ${criticalAt}</button>`]),
    ...(circleFrom === undefined
      ? []
      : [
          `<button type="button" class="mark circle" data-step="${circleFrom + 1}">Circle from step ${circleFrom + 1}</button>`,
        ]),
    `<button type="button" class="mark" data-step="${steps.length - 1}">Last step ${steps.length - 1}</button>`,
  ];
  return `<!doctype html>
<html lang="en">
<head>
<meta charset="utf-8">
<meta name="viewport" content="width=device-width, initial-scale=1">
<meta name="color-scheme" content="light dark">
<meta http-equiv="Content-Security-Policy" content="${policy}">
<title>${htmlText(`${property}: ${title}`)}</title>
<style>${pageStyle}</style>
</head>
<body>
<header>
<p class="file">${htmlText(title)} · ${steps.length - 1} turns on ${nodes.length} ${nodes.length === 1 ? "node" : "nodes"}</p>
<h1><span class="badge">violated</span> ${htmlText(property)}</h1>
<p class="wrong">${htmlText(firstLine!)}</p>${rest.length === 0 ? "" : `\n<details${advice === undefined ? "" : " open"}><summary>${advice === undefined ? "Stack" : "What happened, and what to do"}</summary><pre>${htmlText(rest.join("\n"))}</pre></details>`}
<div class="tools">
<div class="nodes" role="group" aria-label="Nodes that are shown">${nodes.map((name, number) => `<button type="button" class="node c${number % colours}" data-node="${number}" aria-pressed="true">${htmlText(name)}</button>`).join("")}<button type="button" id="all" hidden>all</button></div>
<label class="find"><span>Find</span> <input type="search" id="find" autocomplete="off" spellcheck="false"></label>
<button type="button" id="causes" aria-pressed="false" title="Hide what the chosen step could not depend on (c)">Only what led to it</button>
${marks.join("\n")}
</div>
</header>
<main>
<div id="scroller">
<div id="lanes" aria-hidden="true"></div>
<div id="sheet">
<svg id="diagram" aria-hidden="true" focusable="false"></svg>
<ol id="steps" role="listbox" tabindex="0" aria-label="Events, the first at the top">
${steps.map((_, at) => row(counterexample, at)).join("\n")}
</ol>
</div>
<p id="none" hidden>No event is left: show more nodes or find something else.</p>
</div>
<aside id="details" aria-live="polite" aria-label="The chosen event"><noscript>Without scripts there are no arrows and no details.</noscript></aside>
</main>
<footer><kbd>↑</kbd><kbd>↓</kbd> events <kbd>←</kbd> to the sender <kbd>→</kbd> to the receiver <kbd>Home</kbd><kbd>End</kbd> <kbd>c</kbd> only what led to it <kbd>/</kbd> find</footer>
<script type="application/json" id="trace">${asData(data)}</script>
<script type="module">${pageScript}</script>
</body>
</html>
`;
}

function row({ nodes, steps, circleFrom, criticalAt, what }: Counterexample, at: number): string {
  const step = steps[at]!;
  const isLast = at === steps.length - 1;
  const classes = [`c${nodes.indexOf(step.node) % colours}`];
  if (step.node === "") classes[0] = "everywhere";
  const notes: string[] = [];
  if (step.isStart === true) notes.push("other code");
  if (at === criticalAt) {
    classes.push("critical");
    notes.push("critical");
  }
  if (circleFrom !== undefined && at > circleFrom) classes.push("circle");
  if (isLast && circleFrom === undefined) classes.push("last");
  if (isLast)
    notes.push(
      circleFrom === undefined ? (criticalAt === undefined ? "violated" : "the end") : `as after step ${circleFrom}`,
    );
  const outcome = stepOutcome(step);
  const text = `${step.node === "" ? "" : `<b>${htmlText(step.node)}</b> `}${htmlText(drawnWhat(step))}${step.isCrash === true || step.threw !== undefined ? ` <em>${step.threw === undefined ? "its state is lost" : `threw ${htmlText(step.threw)}`}</em>` : ""}${outcome === "" ? "" : ` <i>${htmlText(outcome)}</i>`}`;
  const badges = notes.map((note) => `<span class="note">${htmlText(note)}</span>`).join("");
  return `<li id="s${at}" role="option" aria-selected="false" class="${classes.join(" ")}"${isLast ? ` title="${htmlText(what.split("\n", 1)[0]!)}"` : ""}><span class="number">${at}</span><span class="text">${badges}${text}</span></li>`;
}

function drawnWhat({ what, drawn }: TraceStep): string {
  return drawn === undefined ? what : `${what}, ${drawn}`;
}

/** JSON without the characters that could end a script element or a line of a script. */
function asData(value: unknown): string {
  return JSON.stringify(value).replaceAll(
    /[<>&\u2028\u2029]/g,
    (character) => `\\u${character.charCodeAt(0).toString(16).padStart(4, "0")}`,
  );
}

function hashOf(text: string): string {
  return `sha256-${createHash("sha256").update(text).digest("base64")}`;
}

/** Escapes text for an HTML page, also within an attribute. */
function htmlText(text: string): string {
  return text.replaceAll(/[&<>"']/g, (character) => entities[character]!);
}

const entities: Readonly<Record<string, string>> = {
  "&": "&amp;",
  "<": "&lt;",
  ">": "&gt;",
  '"': "&quot;",
  "'": "&#39;",
};
