// The form that adds a maintenance window or a silence. The alarm engine decides whether its names exist.
import { showWindowReaders } from "./publishing.js";

const form = document.getElementById("plan");
const suggestions = (kind) => [...document.querySelectorAll(`#names option${kind ? `[data-kind="${kind}"]` : ""}`)];
const find = (text, kind) => suggestions(kind).find((each) => each.value === text) ?? suggestions(kind).find((each) => each.dataset.title === text);

export const isSilence = () => form.elements.purpose.value === "silences";

// Disabled fields are not sent.
function showFields() {
  for (const each of form.querySelectorAll("[data-for]")) {
    each.hidden = each.dataset.for !== form.elements.purpose.value;
    for (const field of [each, ...each.querySelectorAll("input, select")]) field.disabled = each.hidden;
  }
  if (form.elements.kind.selectedOptions[0].disabled) form.elements.kind.selectedIndex = 0;
  form.querySelector(".primary").textContent = isSilence() ? "Add silence" : "Add window";
}

// One list suggests services, groups and teams, so a choice from it sets the kind. A zone may have a service's name.
function followSuggestion() {
  const { kind, name } = form.elements;
  const text = name.value.trim();
  if (["service", "group", "team"].includes(kind.value) && !find(text, kind.value)) kind.value = find(text)?.dataset.kind ?? kind.value;
}

function scopeOf(kind, typed, conditions) {
  const scope = { [kind]: find(typed, kind)?.value ?? typed };
  for (const condition of conditions.trim().split(/[\s,;]+(?=\w+=)/).filter(Boolean)) {
    const [, key, value] = condition.match(/^(\w+)=(.+)$/) ?? [];
    if (!key) throw new Error(`write each condition like zone=az1, not "${condition}"`);
    if (key in scope) throw new Error(`${key} is given twice`);
    scope[key] = value;
  }
  return scope;
}

export async function addMute(post) {
  const { purpose, kind, name, conditions, only, exclude, anyway, ...rest } = Object.fromEntries(new FormData(form));
  const scope = scopeOf(kind, name.trim(), conditions);
  const created = await post(`api/${purpose}`, { ...rest, scope, operations: only ? [only] : [], exclude: Boolean(exclude), anyway: Boolean(anyway) });
  if (!created) return null;
  form.querySelector(".notice").textContent = (created.warnings ?? []).join(" ");
  showWindowReaders(form, created);
  return created;
}

if (form) {
  form.elements.time_zone.defaultValue = Intl.DateTimeFormat().resolvedOptions().timeZone;
  form.addEventListener("input", () => (form.querySelector(".notice").textContent = "")); // it was about the previous one
  form.elements.name.addEventListener("change", followSuggestion);
  for (const choice of form.elements.purpose) choice.addEventListener("change", showFields);
  form.addEventListener("reset", () => setTimeout(showFields)); // the event comes before the fields are reset
  showFields();
}
