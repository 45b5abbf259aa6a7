// What excluding and recording downtime have in common. Either, and its undo, can be confirmed only below its preview.
import { loadFragment } from "./fragments.js";

export function loadPreview(dialog, path, query) {
  loadFragment(dialog.querySelector(".changes"), path, query, "The preview did not load. Try again.");
}

export async function loadChoices(form, path, query) {
  await loadFragment(form.querySelector(".choices"), path, query, "The list did not load. Type a name below.");
  form.querySelector(".error").textContent = ""; // it may ask for a choice that the list has now made
}

// A group's button ticks its services as clicks would, so that the form reacts in the same way.
document.addEventListener("click", ({ target }) => {
  const button = target.closest(".group-buttons button");
  if (!button) return;
  const members = JSON.parse(button.dataset.members);
  for (const box of button.form.querySelectorAll(".checklist [type=checkbox]")) {
    if (members.includes(box.value) && !box.checked) {
      box.closest("label").hidden = false; // the filter may have hidden it
      box.click();
    }
  }
});

export function whomAndWhy(form) {
  const data = new FormData(form);
  const services = data.getAll("service").map((name) => name.trim()).filter(Boolean);
  return { services, reason: data.get("reason"), public_reason: data.get("public_reason")?.trim() };
}

export const serviceQuery = (services) => services.map((name) => ["service", name]);

// Returns the function that opens a form's confirmation. `label` is what customers will read.
export function confirmationOf(form, confirmation, label, withoutChoice) {
  // The confirmation is reset when its action has succeeded.
  confirmation.addEventListener("reset", () => {
    form.reset();
    form.closest("dialog").close();
  });
  return (path, query = []) => {
    const { services, public_reason: publicReason } = whomAndWhy(form);
    form.querySelector(".error").textContent = services.length ? "" : withoutChoice;
    if (!services.length) return; // the alarm engine would exclude it for everybody
    const reason = publicReason ? `with this reason: “${publicReason}”` : "without a reason.";
    confirmation.querySelector(".about").textContent = `For ${services.join(", ")}. Customers read “${label}”, ${reason}`;
    confirmation.querySelector(".error").textContent = "";
    loadPreview(confirmation, path, [...query, ...serviceQuery(services)]);
    confirmation.showModal();
  };
}
