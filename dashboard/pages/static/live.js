// Keeps the page current by polling its own URL. htmx merges each response into the
// document, which preserves focus, typed text, open dialogs and the scroll position.

const INTERVAL_MS = 400;
const RETRY_INTERVAL_MS = 1000;
const DIGEST_HEADER = "X-Content-Digest";

const live = document.getElementById("live");
const connection = document.getElementById("connection");

// The digest is empty while the content is an error.
let digest = live.dataset.digest;
let stopped = "fixed" in live.dataset;
let failing = false;

export async function refresh({ force = false } = {}) {
  if (stopped) return;
  await htmx.ajax("GET", location.pathname + location.search, {
    source: live,
    target: live,
    swap: "innerMorph",
    headers: { [DIGEST_HEADER]: force && digest ? "outdated" : digest },
  });
}

async function poll() {
  await refresh();
  setTimeout(poll, failing ? RETRY_INTERVAL_MS : INTERVAL_MS);
}

function showOffline() {
  failing = true;
  const notice = document.getElementById("offline").content.firstElementChild;
  if (!notice.isEqualNode(connection.firstElementChild)) connection.replaceChildren(notice.cloneNode(true));
}

live.addEventListener("htmx:after:request", (event) => {
  if (event.target !== live) return;
  const { status, headers } = event.detail.ctx.response;
  failing = status >= 400;
  if (headers.has("HX-Retarget") || headers.has("HX-Redirect")) return;
  if (!headers.has(DIGEST_HEADER)) {
    // A proxy or the server responded instead of a page.
    event.preventDefault();
    showOffline();
    return;
  }
  // An error page lacks the scripts of the page that it stands in for.
  if (status === 200 && !digest) location.reload();
  connection.replaceChildren();
  digest = headers.get(DIGEST_HEADER);
  stopped = status === 403;
});

live.addEventListener("htmx:error", (event) => {
  if (event.target === live) showOffline();
});

// A hidden tab does not poll. During an outage, fragments keep their content like the page.
document.addEventListener("htmx:before:request", (event) => {
  const fragment = event.detail.ctx.sourceEvent?.type === "every";
  if (fragment ? document.hidden || failing : document.hidden && event.target === live) event.preventDefault();
});

// Actions cannot succeed while the outage banner is shown. Buttons that the server has
// disabled have no dialog, and stay disabled.
new MutationObserver(() => {
  for (const button of live.querySelectorAll(".actions [data-dialog]")) button.disabled = connection.childElementCount > 0;
}).observe(connection, { childList: true });

setTimeout(poll, INTERVAL_MS);
