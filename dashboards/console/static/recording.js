// Recording a time as downtime or as idle, and undoing that. The server reads the times, since it knows the page's zone.
import { confirmationOf, loadChoices, loadPreview, serviceQuery, whomAndWhy } from "./previews.js";

const forms = { downtime: document.querySelector("#record form"), idle: document.querySelector("#mark-idle form") };
const openConfirmation = confirmationOf(forms.downtime, document.getElementById("confirm-record"), "Recorded downtime", "Choose who was down.");
const timesOf = ({ elements }) => ({ start: elements.start.value, end: elements.end.value, time_zone: elements.time_zone.value });

export function prepareRecord(kind, { service, zone, start = "", end = "" }) {
  const form = forms[kind];
  form.reset(); // what was typed for another gap must not be recorded for this one
  form.elements.start.value = start;
  form.elements.end.value = end;
  form.elements.time_zone.value = zone;
  if (kind === "idle") form.elements.service.value = service;
  else loadChoices(form, "recording/choices", { service });
}

export function recordBody(kind) {
  return { kind, ...timesOf(forms[kind]), ...whomAndWhy(forms[kind]) };
}

export function previewRecord() {
  openConfirmation("recording/preview", Object.entries(timesOf(forms.downtime)));
}

export function previewRecordUndo(id, services) {
  loadPreview(document.getElementById("undo-record"), `recording/${encodeURIComponent(id)}/preview`, serviceQuery(services));
}

// The whole service includes its tenants, so choosing either clears the other.
forms.downtime.addEventListener("input", ({ target }) => {
  if (target.name !== "service") return;
  const isPart = (field) => field.type === "text" || field.value.includes("/");
  for (const box of forms.downtime.querySelectorAll("[type=checkbox]")) {
    if (isPart(box) !== isPart(target)) box.checked = false;
  }
});
