// Lets an operator choose the services that a dialog acts on. Its button lists them, and all start ticked.
const patternsOf = (button) => JSON.parse(button.patterns ?? "{}");

export function offerServices(dialog, button) {
  const list = dialog.querySelector(".for-services");
  if (!list) return;
  const names = button.services ? JSON.parse(button.services) : Object.keys(patternsOf(button));
  list.querySelector("div").replaceChildren(...names.map(checkbox));
  list.hidden = names.length < (button.services ? 1 : 2); // a silence's own text names its only service
}

function checkbox(name) {
  const label = Object.assign(document.createElement("label"), { className: "check" });
  const input = Object.assign(document.createElement("input"), { type: "checkbox", value: name, defaultChecked: true });
  label.append(input, Object.assign(document.createElement("bdi"), { textContent: name }));
  return label;
}

// Returns what the request has besides the form's fields.
export function actionBody(form, button) {
  const boxes = [...form.querySelectorAll(".for-services input")];
  const services = boxes.filter((box) => box.checked).map((box) => box.value);
  if (boxes.length && !services.length) throw new Error("choose at least one service");
  if (!button.scope) return button.services ? { services } : {};
  const patterns = services.map((name) => patternsOf(button)[name]);
  const scope = services.length < boxes.length ? { service: patterns.join(",") } : JSON.parse(button.scope);
  return { scope, severity: button.severity };
}
