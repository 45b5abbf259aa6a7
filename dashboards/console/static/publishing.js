// Lets an operator choose whom a text for customers is for, and shows where it will appear. The server renders both.
import { loadFragment, show } from "./fragments.js";

const updateForm = document.querySelector("#publish form");
const noticeParts = document.querySelector("#announce .choices");
let incident;

if (noticeParts) loadFragment(noticeParts, "publishing/parts", {}, "The list of customers did not load. Reload this page.");

function showReaders(form, kind, query) {
  loadFragment(form.querySelector(".readers"), `publishing/${kind}`, query, "The console could not find out which pages show this text.");
}

const addressees = () => new FormData(updateForm).getAll("to");
const lacksAddressee = () => updateForm.querySelector("[data-required]") && !addressees().length;

function previewUpdate() {
  if (lacksAddressee()) show(updateForm.querySelector(".readers"), "Choose at least one to see where the update will appear.");
  else showReaders(updateForm, "update", [["incident", incident], ...addressees().map((name) => ["to", name])]);
}

export async function prepareUpdate(id) {
  incident = id;
  show(updateForm.querySelector(".readers"), "");
  await loadFragment(updateForm.querySelector(".addressees"), "publishing/addressees", { incident }, "The list of customers did not load. Open this dialog again.");
  previewUpdate();
}

export function updateBody() {
  if (lacksAddressee()) throw new Error("choose whom the update is for");
  const text = updateForm.elements.text.value;
  return addressees().length ? { text, to: addressees() } : { text };
}

export function noticeBody(form) {
  const data = new FormData(form);
  const typed = data.get("services").split(",").map((name) => name.trim()).filter(Boolean);
  return { text: data.get("text"), services: [...typed, ...data.getAll("part")] };
}

function previewNotice(form) {
  showReaders(form, "notice", noticeBody(form).services.map((name) => ["service", name]));
}

export function showWindowReaders(form, created) {
  if (created.public_message) showReaders(form, "maintenance", { id: created.id });
}

// What is ticked stays in sight, because it will get the text.
function filter(checklist, search) {
  for (const box of checklist.querySelectorAll("[type=checkbox]")) {
    box.closest("label").hidden = !box.checked && !box.value.toLowerCase().includes(search.trim().toLowerCase());
  }
}

document.addEventListener("input", ({ target }) => {
  const { form, name } = target;
  if (target.matches(".filter")) {
    filter(target.closest(".checklist"), target.value);
  } else if (form === updateForm && name === "to") {
    form.querySelector(".error").textContent = "";
    previewUpdate();
  } else if (form?.id === "announce") {
    const hasPreview = form.querySelector(".readers").textContent !== "";
    if (name !== "text" || !hasPreview) previewNotice(form);
  } else if (form?.id === "plan") {
    show(form.querySelector(".readers"), ""); // it was about the previous window
  }
});

document.addEventListener("reset", ({ target: form }) => {
  if (form.id !== "announce") return;
  show(form.querySelector(".readers"), "");
  for (const checklist of form.querySelectorAll(".checklist")) filter(checklist, "");
});

// Enter would submit the form, and so publish to everybody while the operator still looks for one customer.
document.addEventListener("keydown", (event) => {
  if (event.key === "Enter" && event.target.closest(".checklist")) event.preventDefault();
});
