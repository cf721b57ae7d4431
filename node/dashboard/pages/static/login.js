// The fragment of the login page's URL is the page to return to. The server validates it.

const next = document.getElementById("next");
if (next) next.value ||= location.hash.slice(1);
