// Connects xterm to a task. Binary frames carry terminal bytes, and text frames the size.

const NORMAL_CLOSURE = 1000;

const container = document.getElementById("terminal");
const command = document.getElementById("terminal-command");
const state = document.getElementById("terminal-state");
const failure = document.getElementById("terminal-error");
const equivalent = document.getElementById("terminal-arguments");
const defaultShell = equivalent.textContent;
const csrf = document.querySelector('meta[name="csrf"]').content;

const terminal = new Terminal({
  cursorBlink: true,
  fontSize: 13,
  fontFamily: getComputedStyle(container).fontFamily,
  theme: { background: "#0d141b", foreground: "#dbe4ec" },
});
const fit = new FitAddon.FitAddon();
terminal.loadAddon(fit);
terminal.open(container);
// Without this, keyboard users could not leave the terminal.
terminal.attachCustomKeyEventHandler((event) => !(event.key === "Tab" && event.shiftKey));

let socket;

function setState(text, tone) {
  state.textContent = text;
  state.className = `badge ${tone}`;
}

function send(data) {
  if (socket?.readyState === WebSocket.OPEN) socket.send(data);
}

function sendSize() {
  send(JSON.stringify({ cols: terminal.cols, rows: terminal.rows }));
}

function closed({ code, reason }) {
  if (code === NORMAL_CLOSURE) {
    setState(reason || "closed", "neutral");
    return;
  }
  setState("disconnected", "bad");
  Object.assign(failure, { textContent: reason || "The connection was lost or refused.", role: "alert", hidden: false });
}

// literal escapes what a shell would interpret but the server does not, such as $ and |.
function literal(line) {
  return line.replace(/'[^']*'|\\.|("(?:\\.|[^"\\])*")|([!#$&()*;<>?[\]^`{|}~])/g, (text, doubleQuoted, special) => {
    if (doubleQuoted) return text.replace(/(\\.)|[$`]/g, (part, escaped) => escaped ?? `\\${part}`);
    return special ? `\\${text}` : text;
  });
}

function connect() {
  if (socket) {
    socket.onclose = socket.onmessage = null;
    socket.close();
  }
  failure.hidden = true;
  equivalent.textContent = literal(command.value.trim()) || defaultShell;
  terminal.reset();
  setState("connecting", "busy");
  const url = new URL(container.dataset.src, location.href);
  url.protocol = location.protocol === "https:" ? "wss:" : "ws:";
  url.search = new URLSearchParams({ csrf, command: command.value });
  socket = new WebSocket(url);
  socket.binaryType = "arraybuffer";
  socket.onopen = () => {
    setState("connected", "good");
    sendSize();
    terminal.focus();
  };
  socket.onmessage = (event) => terminal.write(new Uint8Array(event.data));
  socket.onclose = closed;
}

terminal.onData((text) => send(new TextEncoder().encode(text)));
terminal.onBinary((text) => send(Uint8Array.from(text, (c) => c.charCodeAt(0))));
terminal.onResize(sendSize);
new ResizeObserver(() => fit.fit()).observe(container);

document.getElementById("terminal-form").addEventListener("submit", (event) => {
  event.preventDefault();
  connect();
});

fit.fit();
connect();
