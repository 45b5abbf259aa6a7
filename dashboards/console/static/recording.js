// Recording downtime, idle and vouched times, and explanations, and undoing that. The server reads the times, since it knows the page's zone.
import { show } from "./fragments.js";
import { confirmationOf, loadChoices, loadPreview, serviceQuery, whomAndWhy } from "./previews.js";

const DAY_MS = 86_400_000;
const KINDS = { record: "downtime", vouch: "vouched", "mark-idle": "idle", "mark-holiday": "idle", explain: "explanation" }; // by dialog
const formOf = (dialog) => document.querySelector(`#${dialog} form`);
const openConfirmation = confirmationOf(formOf("record"), document.getElementById("confirm-record"), "Recorded downtime", "Choose who was down.");
const timesOf = ({ elements }) => ({ start: elements.start.value, end: elements.end.value, time_zone: elements.time_zone.value });
const dayAfter = (date) => new Date(Date.parse(date) + DAY_MS).toISOString().slice(0, 10);

export const isRecording = (dialog) => dialog in KINDS;

// `button` is the data of the button that opens the dialog.
export function prepareRecord(button) {
  const { dialog, zone, start = "", end = "" } = button;
  const form = formOf(dialog);
  const names = JSON.parse(button.names);
  const inField = (time) => (dialog === "mark-holiday" ? time.slice(0, 10) : time);
  form.reset(); // what was typed for another gap must not be recorded for this one
  form.elements.start.value = inField(start);
  form.elements.end.value = inField(end);
  form.elements.time_zone.value = zone;
  if (dialog === "explain") {
    prepareExplanation(form, names, button.text);
    return;
  }
  const [since = "", until = ""] = button.span && names.length && dialog !== "vouch" ? JSON.parse(button.span) : []; // to find who was silent too
  loadChoices(form, "recording/choices", [["kind", KINDS[dialog]], ["start", since], ["end", until], ...serviceQuery(names)]);
}

// A new explanation offers its outage's choices. One that is changed keeps its readers.
function prepareExplanation(form, names, text) {
  const hidden = (value) => Object.assign(document.createElement("input"), { type: "hidden", name: "service", value });
  const choices = document.createElement("div");
  if (names.length) choices.append(`Customers of ${names.join(", ")} read it.`, ...names.map(hidden));
  else choices.append(document.getElementById("explanation-choices").content.cloneNode(true));
  show(form.querySelector(".choices"), choices);
  form.elements.public_reason.value = text;
}

// The chosen services keep the times of their own gaps, unless the operator has typed others.
function ownTimes(button) {
  const form = formOf(button.dialog);
  const { start, end } = timesOf(form);
  if (start !== button.start || end !== button.end) return [];
  const { services } = whomAndWhy(form);
  const all = Object.entries(JSON.parse(button.ownTimes)).map(([service, [start, end]]) => ({ service, start, end }));
  return all.filter(({ service }) => services.includes(service));
}

export function recordBody(button) {
  const form = formOf(button.dialog);
  const times = timesOf(form);
  const { services, reason, public_reason } = whomAndWhy(form);
  if (!services.length) throw new Error("choose at least one name"); // the alarm engine would mark all as idle
  if (button.dialog === "mark-holiday") times.end = dayAfter(times.end || times.start);
  return { kind: KINDS[button.dialog], ...times, services, reason: reason ?? "", public_reason, own_times: ownTimes(button) };
}

export function previewRecord(button) {
  const own = ownTimes(button).map(({ service, start, end }) => ["own_time", `${start},${end},${service}`]);
  openConfirmation("recording/preview", [...Object.entries(timesOf(formOf("record"))), ...own]);
}

export function previewRecordUndo(id, services) {
  loadPreview(document.getElementById("undo-record"), `recording/${encodeURIComponent(id)}/preview`, serviceQuery(services));
}

// A whole service includes its tenants, so choosing either clears the other.
function clearOverlapping({ target }) {
  if (target.name !== "service") return;
  const serviceOf = (field) => field.value.split("/")[0];
  const isPart = (field) => field.value.includes("/");
  for (const box of target.form.querySelectorAll("[type=checkbox]")) {
    if (serviceOf(box) === serviceOf(target) && isPart(box) !== isPart(target)) box.checked = false;
  }
}

for (const dialog of ["record", "explain"]) formOf(dialog).addEventListener("input", clearOverlapping);
