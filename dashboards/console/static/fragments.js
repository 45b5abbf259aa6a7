// Loads the parts of forms that the server renders on request.
const ROOT = location.origin + new URL("..", import.meta.url).pathname;
const requests = new WeakMap(); // the newest request for each place in a form

// Also gives up any request for that place, whose response would be about an earlier choice.
export function show(place, content) {
  requests.get(place)?.abort();
  place.replaceChildren(content);
}

export async function loadFragment(place, path, query, problem) {
  show(place, place.dataset.loading ?? "Loading…");
  const request = new AbortController();
  requests.set(place, request);
  const html = await fetch(`${ROOT}${path}?${new URLSearchParams(query)}`, { signal: request.signal })
    .then((response) => response.text())
    .catch(() => "");
  if (request.signal.aborted) return;
  show(place, new DOMParser().parseFromString(html, "text/html").querySelector(".fragment") ?? problem);
}
