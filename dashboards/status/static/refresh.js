// Keeps the page current, and says so when it cannot: an old "operational" must not pass for a new one.
const EVERY_MS = 15000;
const TIMEOUT_MS = 10000;

async function refresh() {
  let next = null;
  try {
    const address = location.origin + location.pathname; // fetch refuses a login in the address
    const response = await fetch(address, { signal: AbortSignal.timeout(TIMEOUT_MS) });
    if (response.ok) next = new DOMParser().parseFromString(await response.text(), "text/html").querySelector("main");
  } catch {
    // reported below, like an error response
  }
  document.getElementById("offline").hidden = next !== null;
  if (next) show(next);
}

// Replaces only the sections that changed, so that a selection or an opened list survives.
function show(next) {
  const main = document.querySelector("main");
  if (main.querySelector("details[open]")) next.querySelector("details")?.setAttribute("open", "");
  if (main.children.length !== next.children.length) return main.replaceWith(next);
  [...next.children].forEach((section, index) => {
    if (!section.isEqualNode(main.children[index])) main.children[index].replaceWith(section);
  });
}

setInterval(() => document.hidden || refresh(), EVERY_MS);
document.addEventListener("visibilitychange", () => document.hidden || refresh());
