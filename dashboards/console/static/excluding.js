// Excluding an incident, and undoing that. Either can be confirmed only below its preview.
import { loadFragment } from "./fragments.js";

const form = document.querySelector("#exclude form");
const confirmation = document.getElementById("confirm-exclusion");
const pathOf = (incident, name) => `excluding/${encodeURIComponent(incident)}/${name}`;

function loadPreview(dialog, incident, query) {
  loadFragment(dialog.querySelector(".changes"), pathOf(incident, "preview"), query, "The preview did not load. Try again.");
}

export function prepareExclusion(incident) {
  const given = document.getElementById("exclusion-choices"); // an outage's page has them already
  const choices = form.querySelector(".choices");
  if (!given) {
    loadFragment(choices, pathOf(incident, "choices"), {}, "The list did not load. Type a name below.");
    return;
  }
  choices.replaceChildren(given.content.cloneNode(true));
  // A tenant's outage can be excluded for nobody else. The whole service must always be chosen on purpose.
  const boxes = choices.querySelectorAll("[type=checkbox]");
  if (boxes.length === 1 && boxes[0].value.includes("/")) boxes[0].defaultChecked = true;
}

export function exclusionBody() {
  const data = new FormData(form);
  const services = data.getAll("service").map((name) => name.trim()).filter(Boolean);
  return { services, reason: data.get("reason"), public_reason: data.get("public_reason").trim() };
}

export function previewExclusion(incident) {
  const { services, public_reason: publicReason } = exclusionBody();
  form.querySelector(".error").textContent = services.length ? "" : "Choose for whom to exclude it.";
  if (!services.length) return; // the alarm engine would take that for everybody
  const reason = publicReason ? `with the reason “${publicReason}”` : "without a reason";
  confirmation.querySelector(".about").textContent = `For ${services.join(", ")}. Customers read “Excluded”, ${reason}.`;
  confirmation.querySelector(".error").textContent = "";
  loadPreview(confirmation, incident, services.map((name) => ["service", name]));
  confirmation.showModal();
}

export function previewUndo(incident, services) {
  loadPreview(document.getElementById("include"), incident, [["undo", "true"], ...services.map((name) => ["service", name])]);
}

// A form is reset when its action has succeeded.
confirmation.addEventListener("reset", () => {
  form.reset();
  form.closest("dialog").close();
});
