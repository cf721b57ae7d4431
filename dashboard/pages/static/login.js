// The fragment of the login page's URL is the page to return to. The server validates it.

const next = document.getElementById("next");
if (next) next.value ||= location.hash.slice(1);
for (const link of document.querySelectorAll("a.provider")) link.search = new URLSearchParams({ next: next.value });

// Only a navigation that this page starts sends the new session's cookie.
const target = document.getElementById("continue");
if (target) location.replace(target.href);
