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

function show(next) {
  const main = document.querySelector("main");
  const focusedKey = document.activeElement.closest("details")?.dataset.key;
  keepFolds(main, next);
  replaceChanged(main, next);
  foldsIn(document).get(focusedKey)?.querySelector("summary").focus({ preventScroll: true });
}

function foldsIn(parent) {
  return new Map([...parent.querySelectorAll("details")].map((fold) => [fold.dataset.key, fold]));
}

// What is open stays open. What is closed stays closed, unless it is a group whose state has changed.
function keepFolds(main, next) {
  const shown = foldsIn(main);
  for (const fold of next.querySelectorAll("details")) {
    const old = shown.get(fold.dataset.key);
    if (old && (old.open || old.dataset.state === fold.dataset.state)) fold.open = old.open;
  }
}

// Replaces only the sections that changed, so that a selection survives.
function replaceChanged(main, next) {
  if (main.children.length !== next.children.length) return main.replaceWith(next);
  [...next.children].forEach((section, index) => {
    if (!section.isEqualNode(main.children[index])) main.children[index].replaceWith(section);
  });
}

setInterval(() => document.hidden || refresh(), EVERY_MS);
document.addEventListener("visibilitychange", () => document.hidden || refresh());
