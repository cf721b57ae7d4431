// Follows and searches the logs of a task, a service or a stack. Lines are only ever inserted as text.

import { quote } from "./controls.js";

const MAX_LINES = 5000;
const RETRY_MS = 2000;
const BATCH_MS = 50;
const SEARCH_DELAY_MS = 400;
const TIME_FORMAT = new Intl.DateTimeFormat([], { dateStyle: "short", timeStyle: "medium", hourCycle: "h23" });
// CSI sequences such as colors, and OSC sequences such as window titles, which end with BEL or ST.
const ESCAPE_SEQUENCE = /\x1b\[[0-?]*[ -/]*[@-~]|\x1b\][^\x07\x1b]*(?:\x07|\x1b\\)/g;

// The usual ways to state a level: a word in capitals, or a field of a structured line.
const ERROR_LEVEL = /\b(ERROR|FATAL|CRITICAL|PANIC)\b|level"?[=:] ?"?(error|fatal)/;
const WARNING_LEVEL = /\bWARN(ING)?\b|level"?[=:] ?"?warn/;

const lines = document.getElementById("log-lines");
const filter = document.getElementById("log-filter");
const range = document.getElementById("log-range");
const tail = document.getElementById("log-tail");
const since = document.getElementById("log-since");
const until = document.getElementById("log-until");
const state = document.getElementById("log-state");
const failure = document.getElementById("log-error");
const gaps = document.getElementById("log-gaps");
const more = document.getElementById("log-more");
const command = document.getElementById("log-command");
const followCommand = command.textContent;

let source;
let retryTimer;
let searchTimer;
let pending = [];
let newest = ""; // the time of the last line, with all its digits

function setState(text, tone) {
  state.textContent = text;
  state.className = `badge ${tone}`;
}

function span(className, textContent) {
  return Object.assign(document.createElement("span"), { className, textContent });
}

const hasEnd = () => range.value === "custom" && until.value !== "";

function createRow(entry) {
  const row = Object.assign(document.createElement("div"), { className: entry.stream === "stderr" ? "stderr" : "" });
  const time = new Date(entry.time);
  row.append(
    span("log-time", isNaN(time) ? "" : TIME_FORMAT.format(time)),
    span("log-task", entry.task),
    Object.assign(document.createElement("a"), {
      className: "log-time", textContent: entry.taskID.slice(0, 6), href: `/tasks/${encodeURIComponent(entry.taskID)}`,
    }),
    span("log-text", entry.text.replace(ESCAPE_SEQUENCE, "")),
  );
  row.dataset.time = time.getTime();
  if (ERROR_LEVEL.test(entry.text)) row.classList.add("bad");
  else if (WARNING_LEVEL.test(entry.text)) row.classList.add("warn");
  return row;
}

// insert merges rows by time, because new lines of different tasks arrive in any order.
function insert(rows) {
  const timeOf = (row) => Number(row.dataset.time);
  let previous = lines.lastElementChild;
  for (const row of rows.sort((a, b) => timeOf(a) - timeOf(b)).reverse()) {
    while (previous && timeOf(previous) > timeOf(row)) previous = previous.previousElementSibling;
    lines.insertBefore(row, previous ? previous.nextSibling : lines.firstChild);
  }
}

// flush shows the pending lines, and follows them unless the user has scrolled up.
function flush() {
  const following = !hasEnd() && lines.scrollHeight - lines.scrollTop - lines.clientHeight < 40;
  insert(pending.sort((a, b) => new Date(a.time) - new Date(b.time)).slice(-MAX_LINES).map(createRow));
  pending = [];
  for (let extra = lines.childElementCount - MAX_LINES; extra > 0; extra--) lines.firstElementChild.remove();
  if (following) lines.scrollTop = lines.scrollHeight;
}

// The browser resumes an interrupted stream itself, unless the server has refused it.
function interrupted() {
  setState("reconnecting", "warn");
  if (source.readyState === EventSource.CLOSED) retryTimer = setTimeout(connect, RETRY_MS);
}

function showGap({ Until, Message }) {
  const text = Until ? `The log is complete only from ${TIME_FORMAT.format(new Date(Until))}: ${Message}.` : `The log is incomplete: ${Message}.`;
  gaps.append(Object.assign(document.createElement("p"), { className: "notice warn", textContent: text }));
}

// selection returns the range and the search as they are in the page's URL.
function selection() {
  const query = new URLSearchParams();
  if (filter.value) query.set("search", filter.value);
  if (range.value === "custom") {
    for (const [name, input] of [["since", since], ["until", until]]) if (input.value) query.set(name, new Date(input.value).toISOString());
  } else if (range.value) {
    query.set("minutes", range.value);
  }
  return query;
}

function restoreSelection() {
  const query = new URLSearchParams(location.search);
  filter.value = query.get("search") ?? "";
  range.value = query.get("minutes") ?? "";
  for (const [name, input] of [["since", since], ["until", until]]) {
    const time = new Date(query.get(name) ?? NaN);
    if (isNaN(time)) continue;
    input.value = new Date(time - time.getTimezoneOffset() * 60_000).toISOString().slice(0, 19);
    range.value = "custom";
  }
}

// patternOf matches the literal text in any case.
const patternOf = (text) => `(?i)${text.replace(/[\\.+*?()|[\]{}^$]/g, "\\$&")}`;

function showCommand(selected) {
  const flags = hasEnd() ? [] : ["--follow"];
  if (selected.has("minutes")) flags.push("--since", `${selected.get("minutes")}m`);
  for (const name of ["since", "until"]) if (selected.has(name)) flags.push(`--${name}`, selected.get(name));
  if (selected.has("search")) flags.push("--grep", quote(patternOf(selected.get("search"))));
  command.textContent = followCommand.replace("--follow", () => flags.join(" "));
}

function streamURL(selected) {
  const query = new URLSearchParams({ tail: tail.value });
  if (selected.has("search")) query.set("grep", patternOf(selected.get("search")));
  if (selected.has("minutes")) query.set("since", new Date(Date.now() - selected.get("minutes") * 60_000).toISOString());
  for (const name of ["since", "until"]) if (selected.has(name)) query.set(name, selected.get(name));
  return `${document.getElementById("logs").dataset.src}?${query}`;
}

// connect reads the selection, or what follows a time in it.
function connect(after) {
  source?.close();
  clearTimeout(retryTimer);
  clearTimeout(searchTimer);
  if (!lines.isConnected) return;
  pending = [];
  lines.replaceChildren();
  gaps.replaceChildren();
  more.hidden = true;
  for (const input of [since, until]) input.parentElement.hidden = range.value !== "custom";
  tail.parentElement.hidden = hasEnd();
  const selected = selection();
  history.replaceState(null, "", location.pathname + (selected.size ? `?${selected}` : ""));
  showCommand(selected);
  lines.dataset.empty = "";
  if (hasEnd() && until.value < since.value) {
    setState("the range ends before it starts", "bad");
    return;
  }
  document.getElementById("log-download").href = `${streamURL(selected)}&download=1`;
  if (after) selected.set("since", after);
  listen(streamURL(selected));
}

function listen(url) {
  const end = (text) => {
    source.close();
    setState(text, "neutral");
    lines.dataset.empty = filter.value ? "No line matches." : "No log lines.";
  };
  setState("connecting", "busy");
  source = new EventSource(url);
  source.onopen = () => {
    if (hasEnd()) setState("searching", "busy");
    else setState("following", "good");
    if (!hasEnd()) lines.dataset.empty = filter.value ? "No line matches yet." : "No log lines yet.";
    failure.hidden = true;
    gaps.replaceChildren();
  };
  source.onmessage = (event) => {
    const entry = JSON.parse(event.data);
    newest = entry.time;
    if (pending.push(entry) === 1) setTimeout(flush, BATCH_MS);
  };
  source.addEventListener("gap", (event) => showGap(JSON.parse(event.data)));
  source.addEventListener("failure", (event) => Object.assign(failure, { textContent: event.data, role: "alert", hidden: false }));
  source.addEventListener("end", () => end("ended"));
  source.addEventListener("more", () => {
    end(`first ${MAX_LINES} lines`);
    more.hidden = false;
  });
  source.onerror = interrupted;
}

filter.addEventListener("input", () => {
  clearTimeout(searchTimer);
  searchTimer = setTimeout(connect, SEARCH_DELAY_MS);
});
for (const control of [range, tail, since, until]) control.addEventListener("change", () => connect());
more.addEventListener("click", () => connect(newest));
restoreSelection();
connect();
