// The page of the help desk. Everything that users have typed is shown with `textContent`, and so stays text.
import { browserClient } from "maceken/browser";

const $ = (id) => document.getElementById(id);
const notify = (text) => ($("notice").textContent = text);
const formatMinutes = (minutes) =>
  `${Math.floor(minutes / 60).toLocaleString()}:${`${minutes % 60}`.padStart(2, "0")} h`;

function chosenFilter() {
  const { search, priority, minMinutes } = $("filter").elements;
  return { search: search.value, priority: priority.value || undefined, minMinutes: Number(minMinutes.value) };
}

/** Returns the ID of the organisation that has this key, as login.ts computes it, and a client that sends the key. */
async function connect(accessKey) {
  const hash = new Uint8Array(await crypto.subtle.digest("SHA-256", new TextEncoder().encode(accessKey)), 0, 16);
  const org = Array.from(hash, (byte) => byte.toString(16).padStart(2, "0")).join("");
  /** @type {import("maceken/browser").BrowserClient<typeof import("../helpdesk.ts").default>} */
  const api = browserClient("/nodes/helpdesk", {
    headers: { authorization: `Bearer ${accessKey}` },
    paths: ["orgs/:org/tickets/:id"],
  });
  return { api, org };
}

/** Makes an event handler that disables its button while `run` waits, and shows the error if it fails. */
const action = (run) => async (event) => {
  event.preventDefault();
  const button = event.submitter ?? event.currentTarget;
  button.disabled = true;
  notify("");
  try {
    await run(event.target);
  } catch (error) {
    const mayHaveRun = error.code === "MK_CLIENT_UNREACHABLE" && !error.certainlyDidNotRun;
    notify(mayHaveRun ? `There was no answer, so check whether this was done. (${error.message})` : error.message);
  } finally {
    button.disabled = false;
  }
};

function showWelcome() {
  $("welcome").hidden = false;
  // All tries have the same key, so a try whose answer was lost leaves no help desk that nobody can enter.
  const accessKey = crypto.randomUUID();
  $("sign-up").onsubmit = action(async (form) => {
    const { api, org } = await connect(accessKey);
    try {
      await api.orgs(org).signUp(form.organisation.value, form.email.value);
    } catch (error) {
      if (error.code !== "MK_GUARDED") throw error;
    }
    $("access-key").textContent = accessKey;
    $("new-key").hidden = false;
    await showDesk(accessKey);
  });
  $("log-in").onsubmit = action((form) => showDesk(form.accessKey.value.trim()));
}

/** Reloads the page, so that nothing of this customer stays in it. */
function logOut(notice = "") {
  sessionStorage.removeItem("accessKey");
  sessionStorage.setItem("notice", notice);
  location.reload();
}

async function showDesk(accessKey) {
  if (!/^[0-9a-f-]{36}$/.test(accessKey)) throw new Error("This is not an access key.");
  sessionStorage.setItem("accessKey", accessKey);
  const { api, org } = await connect(accessKey);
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
    stopListening = live.subscribe(() => {
      const { value, error, isFresh } = live.now();
      if (error?.code === "MK_NO_SUCH_KEY")
        return logOut($("desk").hidden ? "No help desk has this access key." : "The help desk is deleted.");
      // A deployment has changed the order of the tickets, so the cursors no longer mark their pages.
      if (error?.code === "MK_CURSOR_INVALID") return listen(status, []);
      $("connection").textContent = error?.message ?? (isFresh ? "Live" : "Connecting…");
      $("connection").classList.toggle("live", isFresh && error === undefined);
      if (value === undefined) return;
      if (value.rows.length === 0 && cursors.length > 0) return listen(status, cursors.slice(0, -1));
      draw(value, status, cursors);
    });
  }

  function draw({ name, counts, minutes, rows, next }, status, cursors) {
    $("welcome").hidden = true;
    $("desk").hidden = false;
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
    row.querySelector(".work").onclick = action(() => ticket.work(15));
    row.querySelector(".toggle").textContent = status === "closed" ? "Reopen" : "Close";
    row.querySelector(".toggle").onclick = action(() => (status === "closed" ? ticket.reopen() : ticket.close()));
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
  $("open").onsubmit = action(async (form) => {
    const title = form.subject.value;
    await api.orgs(org).open(title, form.priority.value);
    if (form.subject.value === title) form.reset(); // the user may already be typing the next one
    $("filter").reset(); // so that the new ticket shows
    listen("open", []);
  });
  $("export").onclick = action(download);
  $("log-out").onclick = () => logOut();
  $("delete").onclick = () => $("confirm").showModal();
  // The live query reports the deletion, here and in every other window.
  $("leave").onclick = action(() =>
    api
      .orgs(org)
      .leave()
      .finally(() => $("confirm").close()),
  );
  listen("open", []);
}

notify(sessionStorage.getItem("notice"));
sessionStorage.removeItem("notice");
const savedKey = sessionStorage.getItem("accessKey");
if (savedKey === null) showWelcome();
else await showDesk(savedKey);
