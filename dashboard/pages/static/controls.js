// Dialogs, actions, the list filter, the menu, the theme switch and keyboard shortcuts.
// Listeners are on the document because live updates replace elements.

import { refresh } from "./live.js";

const TOAST_MS = 10_000;
const FILTER_DELAY_MS = 150;

const result = document.getElementById("result");
const csrf = document.querySelector('meta[name="csrf"]').content;

function openDialog(id) {
  const dialog = document.getElementById(id);
  const form = dialog.querySelector("form");
  const input = form?.querySelector("input");
  form?.reset();
  if (form) update(form);
  const preview = dialog.querySelector(".preview");
  preview?.replaceChildren("Loading…");
  preview?.dispatchEvent(new Event("preview"));
  dialog.showModal();
  input?.select();
}

export function quote(word) {
  return /^[\w@%+=:,./-]*$/.test(word) ? word : `'${word.replaceAll("'", "'\\''")}'`;
}

// argumentsOf returns what a field adds to the equivalent command.
function argumentsOf({ control, dataset }) {
  if (control.type === "checkbox" && !control.checked) return [];
  if ("secret" in dataset) return control.value || control.required ? [dataset.flag] : [];
  return linesOf(control).map((line) => dataset.flag + quote(line + dataset.unit));
}

function linesOf(control) {
  return control.value.split("\n").map((line) => line.trim()).filter(Boolean);
}

// envCommand returns the equivalent of an edit of a stack's stored variables, or "". Without a value, it asks for one.
function envCommand(form) {
  const stack = form.querySelector(".preview [data-stack]")?.dataset.stack;
  if (!stack) return "";
  const operands = {
    set: linesOf(form.elements.set).map((line) => line.replace(/=.+/, "")),
    unset: linesOf(form.elements.unset),
  };
  const used = Object.entries(operands).filter(([, names]) => names.length > 0);
  return used.map(([verb, names]) => ["shoal", "env", verb, stack, ...names].map(quote).join(" ")).join(" && ");
}

function showCommand(form) {
  const start = form.querySelector("[data-command]");
  const replacement = envCommand(form);
  start.textContent = replacement || start.dataset.command;
  form.querySelector("[data-mirror]").textContent = replacement ? "" : [...form.querySelectorAll("[data-flag]")].flatMap(argumentsOf).join(" ");
}

let editedMeanwhile = false;

// update follows a change of the fields, which also makes a plan obsolete.
function update(form) {
  editedMeanwhile = true;
  showCommand(form);
  form.querySelector(".response").replaceChildren();
  const name = form.querySelector("[data-confirm]");
  form.querySelector('[type="submit"]').disabled = name !== null && name.value.trim() !== name.dataset.confirm;
}

function switchTheme() {
  const root = document.documentElement;
  const system = matchMedia("(prefers-color-scheme: dark)").matches ? "dark" : "light";
  const current = root.dataset.theme === "system" ? system : root.dataset.theme;
  const next = current === "dark" ? "light" : "dark";
  root.dataset.theme = next === system ? "system" : next;
  localStorage.setItem("theme", root.dataset.theme);
}

document.addEventListener("click", (event) => {
  const button = event.target.closest("button");
  if (!button) return;
  if (button.dataset.dialog) openDialog(button.dataset.dialog);
  if ("close" in button.dataset) button.closest("dialog").close();
  if ("dismiss" in button.dataset) result.replaceChildren();
  if (button.id === "theme") switchTheme();
  if (button.id === "menu") button.ariaExpanded = String(button.ariaExpanded !== "true");
});

const TIME_FORMAT = new Intl.DateTimeFormat([], { month: "short", day: "numeric", hour: "2-digit", minute: "2-digit", second: "2-digit", hourCycle: "h23" });

// <local-time> shows a time in the browser's zone, like the charts and logs. Live updates leave a shadow root alone.
customElements.define("local-time", class extends HTMLElement {
  static observedAttributes = ["datetime"];

  attributeChangedCallback(_, __, time) {
    (this.shadowRoot ?? this.attachShadow({ mode: "open" })).textContent = TIME_FORMAT.format(new Date(time));
  }
});

let filterTimer;

function applyFilter(text) {
  const query = new URLSearchParams(location.search);
  query.delete("page");
  if (text) query.set("q", text);
  else query.delete("q");
  history.replaceState(null, "", location.pathname + (query.size ? `?${query}` : ""));
  clearTimeout(filterTimer);
  filterTimer = setTimeout(refresh, FILTER_DELAY_MS);
}

document.addEventListener("input", ({ target }) => {
  if (target.id === "q") applyFilter(target.value);
  if (target.closest("dialog")) update(target.form);
});

document.addEventListener("submit", (event) => {
  if (event.target.id === "filter") event.preventDefault();
});

function isAction(event) {
  return event.detail.ctx?.request.method === "POST";
}

function showFailure(text) {
  const toast = Object.assign(document.createElement("div"), { className: "toast bad" });
  toast.append(Object.assign(document.createElement("p"), { role: "alert", textContent: text }));
  result.replaceChildren(toast);
}

let toastTimer;

document.addEventListener("htmx:config:request", (event) => {
  if (!isAction(event)) return;
  event.detail.ctx.request.headers["X-CSRF-Token"] = csrf;
  event.target.ariaBusy = "true";
  editedMeanwhile = false;
  clearTimeout(toastTimer);
  result.replaceChildren();
});

document.addEventListener("htmx:after:request", (event) => {
  const { response, text } = event.detail.ctx;
  if (!isAction(event) || response.headers.has("HX-Redirect")) return;
  if (!response.headers.get("Content-Type")?.startsWith("text/html")) {
    event.preventDefault();
    showFailure(text);
  } else {
    // Warnings and errors stay until they are dismissed.
    toastTimer = setTimeout(() => result.querySelector(".good")?.remove(), TOAST_MS);
  }
});

document.addEventListener("htmx:error", (event) => {
  if (isAction(event)) showFailure("The dashboard server did not respond. The change may still have been applied.");
});

// placeViolations moves the errors of a chart's values to their fields.
function placeViolations(form, response) {
  for (const earlier of form.querySelectorAll("label .violation")) earlier.remove();
  for (const violation of response.querySelectorAll(".violation")) {
    form.querySelector(`[name$=":${CSS.escape(violation.dataset.path)}"]`)?.after(violation);
  }
  form.querySelector("label:has(.violation)")?.control.focus();
}

// A preview can change the command, and may arrive after the user has typed.
document.addEventListener("htmx:finally:request", ({ target }) => {
  if (target.matches?.("form .preview")) showCommand(target.closest("form"));
});

document.addEventListener("htmx:finally:request", (event) => {
  if (!isAction(event)) return;
  const form = event.detail.ctx.sourceElement;
  form.ariaBusy = null;
  // A plan or an error belongs beside the fields, which keep their values.
  const response = form.querySelector("label") && form.closest("dialog[open]") && result.querySelector(".plan, .bad");
  if (response) {
    form.querySelector(".response").replaceChildren(response);
    form.querySelector("footer").scrollIntoView({ block: "nearest" });
    placeViolations(form, response);
    if (editedMeanwhile && response.matches(".plan")) response.remove();
    return;
  }
  result.querySelector(".plan")?.remove();
  // If a live update has removed the form meanwhile, htmx names the target as the source.
  if (!(form instanceof HTMLFormElement)) return;
  form.reset(); // it may hold a secret
  form.closest("dialog")?.close();
});

// An open dialog is not updated, so it may be out of date even if the rest of the page is not.
document.addEventListener("close", () => refresh({ force: true }), { capture: true });

let previousKey = "";

document.addEventListener("keydown", (event) => {
  if (event.ctrlKey || event.metaKey || event.altKey || event.target.closest("input, select, textarea, dialog")) return;
  const afterG = previousKey === "g";
  previousKey = event.key;
  if (afterG) {
    document.querySelector(`.sidebar a[data-key="${CSS.escape(event.key)}"]`)?.click();
  } else if (event.key === "?") {
    openDialog("shortcuts");
  } else if (event.key === "/") {
    const search = document.querySelector('input[type="search"]');
    if (search) event.preventDefault();
    search?.focus();
  }
});
