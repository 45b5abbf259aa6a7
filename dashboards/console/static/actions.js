// The operator's buttons. Without a sign-in they ask for the token, which stays in this browser and travels in a header, never in a cookie or an address.
import { actionBody, offerServices } from "./choosing.js";
import { exclusionBody, prepareExclusion, previewExclusion, previewUndo } from "./excluding.js";
import { refresh } from "./live.js";
import { addMute, isSilence } from "./mutes.js";
import { noticeBody, prepareUpdate, updateBody } from "./publishing.js";
import { isRecording, prepareRecord, previewRecord, previewRecordUndo, recordBody } from "./recording.js";

const KEY = "fivenines.operator";
const TOAST_MS = 8000;
const ROOT = location.origin + new URL("..", import.meta.url).pathname; // a proxy may serve the console under a path
const element = (id) => document.getElementById(id);
const fields = (form) => Object.fromEntries(new FormData(form));
const operator = () => JSON.parse(sessionStorage.getItem(KEY) ?? localStorage.getItem(KEY));
const readSession = () => fetch(`${ROOT}api/session`).then((response) => response.json()).catch(() => ({}));
let session = {};
let chosen; // the data of the button that opened a dialog; the button itself may be gone by now
let busy = false;
let toastTimer;

function remember(who) {
  sessionStorage.removeItem(KEY);
  localStorage.removeItem(KEY);
  if (who) (who.remember ? localStorage : sessionStorage).setItem(KEY, JSON.stringify(who));
  showSession();
}

function showSession() {
  document.body.classList.toggle("viewer", session.user?.role === "viewer"); // all users get the same cached page
  element("sign-out").hidden = !(operator() || session.can_sign_out);
  element("user").textContent = session.user ? `Signed in as ${session.user.name} (${session.user.role})` : "";
}

function toast(text) {
  element("toast").textContent = text;
  clearTimeout(toastTimer);
  if (text) toastTimer = setTimeout(toast, TOAST_MS, "");
}

function open(dialog, about, error) {
  dialog.querySelector(".about").textContent = about;
  dialog.querySelector(".error").textContent = error;
  dialog.returnValue = "";
  dialog.showModal();
}

function showWarnings(lines) {
  const item = (textContent) => Object.assign(document.createElement("li"), { textContent });
  element("send").querySelector(".notice").replaceChildren(...lines.split("\n").filter(Boolean).map(item));
}

async function signIn(error) {
  const dialog = element("sign-in");
  const form = dialog.querySelector("form");
  open(dialog, "Your name is recorded with what you do.", error);
  await new Promise((resolve) => dialog.addEventListener("close", resolve, { once: true }));
  const who = dialog.returnValue ? fields(form) : null;
  form.elements.token.value = "";
  return who;
}

// Returns the alarm engine's response, or null if the user did not sign in. Throws the reason of a refusal.
async function post(path, body, error = "") {
  session = error ? {} : await readSession();
  const who = session.user ? null : operator() ?? (await signIn(error));
  if (!who && !session.user) return null;
  const token = who && String.fromCharCode(...new TextEncoder().encode(who.token.trim())); // a header takes bytes
  const response = await fetch(ROOT + path, {
    method: "POST",
    headers: { ...(who && { Authorization: `Bearer ${token}` }), "Content-Type": "application/json" },
    body: JSON.stringify({ ...body, by: who?.by.trim() ?? session.user.name }),
  });
  if (response.status === 401) {
    remember(null);
    return post(path, body, who ? "The alarm engine does not accept this token." : "Your session has ended.");
  }
  remember(who);
  if (response.ok) return response.json();
  const refusal = await response.json().catch(() => ({}));
  throw new Error(refusal.detail ?? refusal.error ?? `the console responds with HTTP ${response.status}`);
}

// One action at a time. A form keeps its text until the action has succeeded.
async function act(action, done, form) {
  if (busy) return;
  busy = true;
  form?.setAttribute("aria-busy", "true");
  const complain = form ? (text) => (form.querySelector(".error").textContent = text) : toast;
  try {
    complain("");
    if (!(await action())) return;
    form?.reset();
    form?.closest("dialog")?.close();
    toast(done);
    refresh();
  } catch (error) {
    complain(error instanceof TypeError ? "The console did not respond. Try again." : `Not done: ${error.message}`);
  } finally {
    busy = false;
    form?.removeAttribute("aria-busy");
  }
}

document.addEventListener("click", ({ target }) => {
  const data = { ...target.closest("button")?.dataset };
  if ("cancel" in data) target.closest("dialog").close();
  else if (data.dialog) {
    chosen = data;
    if (data.dialog === "publish") prepareUpdate(data.incident);
    if (data.dialog === "exclude") prepareExclusion(data.incident);
    if (data.dialog === "include") previewUndo(data.incident, JSON.parse(data.body).services);
    if (isRecording(data.dialog)) prepareRecord(data);
    if (data.dialog === "undo-record") previewRecordUndo(data.record, JSON.parse(data.body).services);
    if (data.quote) element(data.dialog).querySelector(".quote").textContent = data.quote;
    if (data.dialog === "send") showWarnings(data.warning);
    offerServices(element(data.dialog), data);
    open(element(data.dialog), data.about, "");
  } else if (data.post) act(() => post(data.post, { services: data.services && JSON.parse(data.services) }), data.done);
});

document.addEventListener("submit", (event) => {
  const form = event.target;
  if (form.closest("#search, #sign-in")) return;
  event.preventDefault();
  if (form.id === "plan") act(() => addMute(post), isSilence() ? "Silence added" : "Maintenance added", form);
  else if (form.id === "announce") act(() => post("api/notices", noticeBody(form)), "Notice posted", form);
  else if (form.closest("#publish")) act(() => post(chosen.post, updateBody()), chosen.done, form);
  else if (form.closest("#exclude")) previewExclusion(chosen.incident);
  else if (form.closest("#confirm-exclusion")) act(() => post(chosen.post, exclusionBody()), chosen.done, form);
  else if (form.closest("#record")) previewRecord(chosen);
  else if (isRecording(chosen.dialog)) act(() => post(chosen.post, recordBody(chosen)), chosen.done, form);
  else if (chosen.body) act(() => post(chosen.post, JSON.parse(chosen.body)), chosen.done, form);
  else act(() => post(chosen.post, { ...fields(form), ...actionBody(form, chosen) }), chosen.done, form);
});

element("sign-out").addEventListener("click", async () => {
  remember(null);
  if (!session.can_sign_out) return;
  await fetch(`${ROOT}api/session/end`, { method: "POST" });
  location.reload();
});

showSession();
session = await readSession();
showSession();
