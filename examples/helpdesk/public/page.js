// The page of the help desk. Everything that users have typed is shown with `textContent`, and so stays text.
import { browserClient, submitOnce } from "maceken/browser";

const $ = (id) => document.getElementById(id);
const notify = (text) => ($("notice").textContent = text);
const formatMinutes = (minutes) =>
  `${Math.floor(minutes / 60).toLocaleString()}:${`${minutes % 60}`.padStart(2, "0")} h`;

function chosenFilter() {
  const { search, priority, minMinutes } = $("filter").elements;
  return { search: search.value, priority: priority.value || undefined, minMinutes: Number(minMinutes.value) };
}

/** Rejections and schemas speak to customers, but the node's own messages are for developers. */
function inWords({ code, message, details, certainlyDidNotRun }) {
  if (code === "MK_ARGUMENTS_INVALID" && details?.[0]) return details[0].message;
  if (code === "MK_GUARDED") return "The help desk is being deleted.";
  if (code === "MK_NO_SUCH_KEY" || code === "MK_ERASED") return "This no longer exists.";
  if (!code?.startsWith("MK_")) return message;
  return `Something has gone wrong. ${certainlyDidNotRun ? "Nothing was changed." : "Check whether this was done before you repeat it."}`;
}

/** Returns the ID of the organisation that has this key, as login.ts computes it, and a client that sends the key. */
async function connect(accessKey) {
  const hash = new Uint8Array(await crypto.subtle.digest("SHA-256", new TextEncoder().encode(accessKey)), 0, 16);
  const org = Array.from(hash, (byte) => byte.toString(16).padStart(2, "0")).join("");
  /** @type {import("maceken/browser").BrowserClient<typeof import("../helpdesk.ts").default>} */
  const api = browserClient("/nodes/helpdesk", {
    headers: { authorization: `Bearer ${accessKey}` },
    paths: ["orgs/:org/tickets/:id"],
    // A call is repeated until it is answered, also after a reload, and runs once.
    keep: `helpdesk ${org}`,
    onKept({ method }, error) {
      if (error) notify(`Your last change before the reload has not worked. ${inWords(error)}`);
      else if (method === "leave") reloadWith(null, "The help desk is deleted.");
      else if (method !== "csv") notify("Your last change before the reload was made.");
    },
  });
  return { api, org };
}

const waiting = "There is no answer yet. The page keeps asking, so do not enter this again.";

/** Says so if `run` takes long, and shows its error. No button is disabled meanwhile, because it would lose the focus. */
async function perform(run) {
  notify("");
  const timer = setTimeout(notify, 2_000, waiting);
  try {
    await run();
    if ($("notice").textContent === waiting) notify("");
  } catch (error) {
    notify(inWords(error));
  }
  clearTimeout(timer);
}

/** Makes a form's handler. `submitOnce` ignores a second try with the same content, and empties the form after a success. */
const submitting = (send) => (event) => {
  event.preventDefault();
  void perform(() => submitOnce(event.target, send));
};

/** Logs in, or out with null. It reloads the page, so that nothing of another customer stays in it. */
function reloadWith(accessKey, notice = "") {
  if (accessKey === null) sessionStorage.clear();
  else sessionStorage.setItem("accessKey", accessKey);
  sessionStorage.setItem("notice", notice);
  location.reload();
}

async function prepareWelcome() {
  // All tries have the same key, so a try whose answer was lost leaves no help desk that nobody can enter.
  const accessKey = crypto.randomUUID();
  const { api, org } = await connect(accessKey);
  $("sign-up").onsubmit = submitting(async ({ organisation, email }) => {
    // After a reload, the page has the key and goes on with the call.
    for (const name of ["accessKey", "newKey"]) sessionStorage.setItem(name, accessKey);
    try {
      await api.orgs(org).signUp(organisation, email);
    } catch (error) {
      if (error.code === "MK_ARGUMENTS_INVALID") sessionStorage.clear();
      if (error.code !== "MK_GUARDED") throw error;
    }
    reloadWith(accessKey);
  });
  $("log-in").onsubmit = submitting((fields) => {
    const given = fields.accessKey.trim();
    if (!/^[0-9a-f-]{36}$/.test(given)) throw new Error("This is not an access key.");
    reloadWith(given);
  });
}

function show(view) {
  for (const id of ["welcome", "desk"]) $(id).hidden = id !== view;
}

async function showDesk(accessKey) {
  const { api, org } = await connect(accessKey);
  const missing = `No help desk has this access key: ${accessKey}`;
  $("access-key").textContent = accessKey;
  $("new-key").hidden = sessionStorage.getItem("newKey") !== accessKey;
  const tabs = document.querySelectorAll("[data-status]");
  let stopListening = () => {};
  let typingPause;

  /** Listens to one page of the tickets that match the filter. `cursors` has the cursor of each page after the first, up to this one. */
  function listen(status, cursors) {
    const live = api.orgs(org).overview.live(status, cursors.at(-1), chosenFilter());
    clearTimeout(typingPause);
    // Each new filter makes the node scan the tickets, so the page waits for a pause in the typing.
    $("filter").oninput = () => {
      clearTimeout(typingPause);
      typingPause = setTimeout(() => listen(status, []), 150);
    };
    stopListening();
    $("tickets").ariaBusy = "true";
    let isDrawn = false;
    stopListening = live.subscribe(() => {
      const { value, error, isFresh, outage } = live.now();
      // The node may have other data only for now, so the page keeps the key, and goes on listening.
      if (error?.code === "MK_NO_SUCH_KEY" || error?.code === "MK_ERASED") {
        if (!$("desk").hidden) notify(missing);
        return show("welcome");
      }
      // A deployment has changed the order of the tickets, so the cursors no longer mark their pages.
      if (error?.code === "MK_CURSOR_INVALID") return listen(status, []);
      const state = outage ? "Connecting… The node does not answer." : isFresh ? "Live" : "Connecting…";
      $("connection").textContent = error ? inWords(error) : state;
      $("connection").classList.toggle("live", isFresh && error === undefined);
      $("tickets").ariaBusy = `${!isFresh}`;
      // The rows of another filter or page would pass for the result.
      if (!isDrawn && (outage || error)) $("tickets").replaceChildren();
      if (value === undefined) return;
      if (value.rows.length === 0 && cursors.length > 0) return listen(status, cursors.slice(0, -1));
      if ($("notice").textContent === missing) notify("");
      isDrawn = true;
      draw(value, status, cursors);
    });
  }

  function draw({ name, counts, minutes, rows, next }, status, cursors) {
    show("desk");
    $("name").textContent = name;
    for (const tab of tabs) {
      tab.ariaPressed = `${tab.dataset.status === status}`;
      tab.querySelector("b").textContent = counts[tab.dataset.status].toLocaleString();
    }
    // Rows that stay are not touched, because a click is lost if its button is replaced while the mouse button is down.
    const list = $("tickets");
    const wanted = rows.map(drawTicket);
    for (const row of [...list.children]) if (!wanted.includes(row)) row.remove();
    for (const [at, row] of wanted.entries())
      if (list.children[at] !== row) list.insertBefore(row, list.children[at] ?? null);
    $("page-number").textContent = `Page ${cursors.length + 1}`;
    const sums = minutes.map(({ by, sum }) => `${formatMinutes(sum)} on ${by}`);
    $("sums").textContent = sums.length === 0 ? "" : `Spent ${sums.join(" and ")} tickets`;
    $("newer").disabled = cursors.length === 0;
    $("older").disabled = next === undefined;
    $("newer").onclick = () => listen(status, cursors.slice(0, -1));
    $("older").onclick = () => listen(status, [...cursors, next]);
  }

  /** Only the time of a row changes. A ticket with another status gets another row. */
  function drawTicket(ticket) {
    const rowId = `${ticket.status}-${ticket.id}`;
    const row = $(rowId) ?? newRow(rowId, ticket);
    row.querySelector(".minutes").textContent = formatMinutes(ticket.minutes);
    return row;
  }

  function newRow(rowId, { id, title, priority, status, openedAt }) {
    const row = $("ticket").content.firstElementChild.cloneNode(true);
    row.id = rowId;
    row.querySelector(".id").textContent = `#${id}`;
    row.querySelector("bdi").textContent = title;
    row.querySelector("mark").hidden = priority !== "urgent";
    row.querySelector("time").textContent = new Date(openedAt).toLocaleString([], {
      dateStyle: "medium",
      timeStyle: "short",
    });
    const ticket = api.tickets(org, id);
    row.querySelector(".work").onclick = () => perform(() => ticket.work(15));
    row.querySelector(".unwork").onclick = () => perform(() => ticket.work(-15));
    row.querySelector(".toggle").textContent = status === "closed" ? "Reopen" : "Close";
    row.querySelector(".toggle").onclick = () =>
      perform(() => (status === "closed" ? ticket.reopen() : ticket.close()));
    return row;
  }

  async function download() {
    const pieces = [await api.orgs(org).csv()];
    while (pieces.at(-1).next !== undefined) pieces.push(await api.orgs(org).csv(pieces.at(-1).next));
    const file = new Blob(pieces.map(({ text }) => text));
    const link = Object.assign(document.createElement("a"), {
      href: URL.createObjectURL(file),
      download: "tickets.csv",
    });
    link.click();
    URL.revokeObjectURL(link.href);
  }

  for (const tab of tabs) tab.onclick = () => listen(tab.dataset.status, []);
  $("filter").onsubmit = (event) => event.preventDefault();
  $("open").onsubmit = submitting(async ({ subject, priority }) => {
    await api.orgs(org).open(subject, priority);
    $("filter").reset(); // so that the new ticket shows
    listen("open", []);
  });
  $("export").onclick = () => perform(download);
  $("log-out").onclick = () => reloadWith(null);
  $("delete").onclick = () => $("confirm").showModal();
  $("leave").onclick = () =>
    perform(async () => {
      await api.orgs(org).leave();
      reloadWith(null, "The help desk is deleted.");
    });
  show("desk");
  listen("open", []);
}

notify(sessionStorage.getItem("notice"));
sessionStorage.removeItem("notice");
const savedKey = sessionStorage.getItem("accessKey");
await prepareWelcome();
if (savedKey === null) show("welcome");
else await showDesk(savedKey);
