// Excluding an incident, and undoing that.
import { confirmationOf, loadChoices, loadPreview, serviceQuery, whomAndWhy } from "./previews.js";

const form = document.querySelector("#exclude form");
const openConfirmation = confirmationOf(form, document.getElementById("confirm-exclusion"), "Excluded", "Choose for whom to exclude it.");
const pathOf = (incident, name) => `excluding/${encodeURIComponent(incident)}/${name}`;

export function prepareExclusion(incident) {
  const given = document.getElementById("exclusion-choices"); // an outage's page has them already
  const choices = form.querySelector(".choices");
  if (!given) {
    loadChoices(form, pathOf(incident, "choices"), {});
    return;
  }
  choices.replaceChildren(given.content.cloneNode(true));
  // A tenant's outage can be excluded for nobody else. The whole service must always be chosen on purpose.
  const boxes = choices.querySelectorAll("[type=checkbox]");
  if (boxes.length === 1 && boxes[0].value.includes("/")) boxes[0].defaultChecked = true;
}

export const exclusionBody = () => whomAndWhy(form);
export const previewExclusion = (incident) => openConfirmation(pathOf(incident, "preview"));

export function previewUndo(incident, services) {
  loadPreview(document.getElementById("include"), pathOf(incident, "preview"), [["undo", "true"], ...serviceQuery(services)]);
}
