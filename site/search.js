// Search in the browser. It takes over the search box of TypeDoc's theme, which stays in charge of opening, closing and the keyboard. All words
// must be in a section or its titles, anywhere in a word. Hyphens do not count: `--keep-answers` also finds `keepAnswers`.
const base = `${document.documentElement.dataset.base.replace(/\/$/, "")}/`;
const plain = (text) => text.toLowerCase().replaceAll("-", "");
let loading;

function load() {
  loading ??= new Promise((resolve, reject) => {
    const script = document.createElement("script");
    script.src = `${base}assets/sections.js`;
    script.onload = () => resolve(window.siteSections.map((section) => [...section, section.slice(0, 4).map(plain)]));
    script.onerror = reject;
    document.head.append(script);
  });
  return loading;
}

function scoreOf([, , url, , rank, [title, page, , text]], query, words, isOption) {
  let score = 0;
  for (const word of words) {
    if (title.includes(word)) score += 20;
    else if (page.includes(word)) score += 8;
    else if (text.includes(word)) score += 2;
    else return 0;
  }
  if (title === query) score += 100;
  else if (title.startsWith(query)) score += 30;
  if (text.includes(query)) score += 10;
  // Many pages mention an option; its command describes it.
  if (isOption && url.startsWith("docs/reference/commands.")) score *= 4;
  return score / (1 + rank / 4);
}

/** The words around the first place where one is found. */
function excerptOf(text, words) {
  const at = Math.max(0, text.toLowerCase().indexOf(words.find((word) => text.toLowerCase().includes(word))));
  const start = at < 60 ? 0 : text.indexOf(" ", at - 50) + 1;
  return `${start > 0 ? "… " : ""}${text.slice(start, start + 160)}${text.length > start + 160 ? " …" : ""}`;
}

/** The text with the words marked, as nodes: nothing of it becomes HTML. */
function marked(text, words) {
  const pattern = new RegExp(`(${words.map((word) => word.replace(/[.*+?^${}()|[\]\\]/g, "\\$&")).join("|")})`, "gi");
  return text.split(pattern).map((part, i) => {
    if (i % 2 === 0) return part;
    const mark = document.createElement("mark");
    mark.textContent = part;
    return mark;
  });
}

function element(name, className, ...content) {
  const made = document.createElement(name);
  made.className = className;
  made.append(...content);
  return made;
}

async function show(input) {
  const query = input.value.trim().toLowerCase();
  const words = query.split(/\s+/).filter((word) => plain(word) !== "");
  const sections = await load();
  if (input.value.trim().toLowerCase() !== query) return;
  const found = sections
    .map((section) => ({
      section,
      score: words.length === 0 ? 0 : scoreOf(section, plain(query), words.map(plain), query.startsWith("--")),
    }))
    .filter(({ score }) => score > 0)
    .sort((a, b) => b.score - a.score)
    .slice(0, 20);
  const items = found.map(({ section: [title, page, url, text] }, i) => {
    const item = element("li", "");
    item.id = `found-${i}`;
    item.role = "option";
    const link = element(
      "a",
      "found",
      element(
        "span",
        "found-title",
        ...marked(title, words),
        element("span", "found-page", page === "" ? "" : ` – ${page}`),
      ),
      element("span", "found-text", ...marked(excerptOf(text, words), words)),
    );
    link.href = base + url;
    link.tabIndex = -1;
    item.append(link);
    return item;
  });
  document.getElementById("tsd-search-results").replaceChildren(...items);
  const nothing = words.length > 0 && found.length === 0;
  document.getElementById("tsd-search-status").textContent = nothing
    ? `Nothing has “${input.value.trim()}” in it.`
    : "";
}

document.addEventListener(
  "input",
  (event) => {
    if (event.target.id !== "tsd-search-input") return;
    event.stopPropagation();
    void show(event.target);
  },
  true,
);
document.getElementById("tsd-search-trigger").addEventListener("click", load);
