// Keeps the page current. The server renders; this changes only the nodes that differ, so focus and scrolling stay.
const TIMEOUT_MS = 5000;
const HIDDEN_EVERY_MS = 15000;
const TYPING_PAUSE_MS = 80;
const root = document.getElementById("live");
const lost = document.getElementById("lost");
const icon = document.getElementById("icon");
let latest = 0;
let timer;

function patch(old, next) {
  if (old.nodeName === "FORM" || old.isEqualNode(next)) return; // a form holds what the user typed
  if (old.nodeType !== Node.ELEMENT_NODE) {
    const selection = getSelection();
    if (selection.isCollapsed || !selection.containsNode(old, true)) old.nodeValue = next.nodeValue;
    return;
  }
  if (old.nodeName === "DETAILS") next.open = old.open; // the reader decides what is expanded
  for (const name of old.getAttributeNames()) if (!next.hasAttribute(name)) old.removeAttribute(name);
  for (const { name, value } of next.attributes) if (old.getAttribute(name) !== value) old.setAttribute(name, value);
  patchChildren(old, next);
}

function patchChildren(old, next) {
  const unused = [...old.childNodes];
  const children = [...next.childNodes].map((wanted) => {
    const index = unused.findIndex((node) => node.nodeName === wanted.nodeName && node.id === wanted.id);
    if (index < 0) return wanted;
    const [kept] = unused.splice(index, 1);
    patch(kept, wanted);
    return kept;
  });
  for (const node of unused) node.remove();
  // A node loses the focus when it moves, so the others move around the one that has it.
  let place = old.firstChild;
  for (const child of children) {
    if (child === place || child.contains(document.activeElement)) place = child.nextSibling;
    else old.insertBefore(child, place);
  }
}

// A row that moves to another section is made anew. If the focused link is gone, the row's first one stands in.
function restoreFocus(link, row) {
  const successor = document.getElementById(link.id) ?? document.getElementById(row.id)?.querySelector("a");
  successor?.focus({ preventScroll: true });
}

function show(page) {
  const focused = document.activeElement;
  const row = focused?.closest("#services :is(tr, article)");
  patch(root, page.getElementById("live"));
  if (row && !focused.isConnected) restoreFocus(focused, row);
  document.title = page.title;
  patch(icon, page.getElementById("icon"));
  lost.hidden = true;
}

function showAsOld(why) {
  const text = `${why}. This page is from ${document.getElementById("now").textContent}.`;
  if (lost.textContent !== text) lost.textContent = text;
  lost.hidden = false;
  document.title = why;
  icon.href = new URL("icon-unknown.svg", import.meta.url);
}

async function load() {
  try {
    const address = location.origin + location.pathname + location.search; // fetch refuses a login in the address
    const signal = root.dataset.every > 0 ? AbortSignal.timeout(TIMEOUT_MS) : null; // other pages get no second try
    const response = await fetch(address, { signal });
    const page = new DOMParser().parseFromString(await response.text(), "text/html");
    if (response.ok && page.getElementById("live")) return { page };
    return { problem: page.querySelector("#live h1")?.textContent ?? `The server responds with HTTP ${response.status}` };
  } catch {
    return { problem: "No connection" };
  }
}

export async function refresh() {
  const number = ++latest;
  const began = performance.now();
  const { page, problem } = await load();
  if (number !== latest) return;
  schedule(Math.max(100, interval() - (performance.now() - began)));
  if (page) show(page);
  else showAsOld(problem);
}

function interval() {
  return Math.max(root.dataset.every * 1000, document.hidden ? HIDDEN_EVERY_MS : 0);
}

function schedule(milliseconds) {
  clearTimeout(timer);
  if (root.dataset.every > 0) timer = setTimeout(refresh, milliseconds);
}

document.addEventListener("input", ({ target: { form } }) => {
  if (form?.id !== "search") return;
  const query = new URLSearchParams([...new FormData(form)].filter(([, value]) => value)).toString();
  history.replaceState(null, "", location.pathname + (query && `?${query}`));
  latest++; // a response under way is for the old search
  schedule(TYPING_PAUSE_MS);
});

document.addEventListener("keydown", (event) => {
  const search = document.querySelector("[type=search]");
  if (event.key !== "/" || !search || event.target.closest("form")) return;
  event.preventDefault();
  search.focus();
});

document.addEventListener("visibilitychange", () => schedule(0));
schedule(Math.min(interval(), 1000));
