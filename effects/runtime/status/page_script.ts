// The script of the status page, as the text that the browser runs. It has three jobs:
//
// - It fetches the page again every two seconds, and changes only what differs, which keeps the selection and the focus.
// - It asks `/live` every second, and greys the page if no answer comes. A refresh cannot detect that as quickly, because
//   a healthy node takes several seconds to answer it while a peer is frozen.
// - It sends a hash of the token of the sign-in form with each refresh (`status_token.ts`).
import { STATUS_TOKEN_PREFIX } from "../http/status_token.ts";
import { SHA256 } from "./page_sha256.ts";

export const SCRIPT = `
const REFRESH_MS = 2000;
const REFRESH_TIMEOUT_MS = 15000;
const PROBE_MS = 1000;
const PROBE_TIMEOUT_MS = 2000;
const NUMBER = /\\d+/g;

const main = document.querySelector("main");
const alert = document.querySelector("[role=alert]");
const headers = { accept: "text/html" };
let updated = new Date();

function repeat(task, ms) {
  setTimeout(async () => {
    if (!document.hidden && !main.querySelector("form")) await task();
    repeat(task, ms);
  }, ms);
}

async function refresh() {
  try {
    const response = await fetch(location.href, { headers, signal: AbortSignal.timeout(REFRESH_TIMEOUT_MS) });
    const next = new DOMParser().parseFromString(await response.text(), "text/html");
    updateChildren(main, [...next.querySelector("main").childNodes]);
    main.className = "";
    main.querySelector("input")?.focus();
    main.querySelector("input")?.select();
    document.title = next.title;
    alert.textContent = response.status === 401 ? "The token was not accepted." : "";
    updated = new Date();
  } catch {
    showStale();
  }
}

async function probe() {
  try {
    await fetch("live", { method: "HEAD", signal: AbortSignal.timeout(PROBE_TIMEOUT_MS) });
  } catch {
    showStale();
  }
}

function showStale() {
  if (main.className === "stale") return;
  main.className = "stale";
  document.title = "No response · raftfold";
  alert.textContent = "This node is not responding. Last updated at " + updated.toISOString().slice(11, 19) + " UTC." +
    (main.querySelector("nav") ? " Try another node: " : "");
  const others = [...main.querySelectorAll("nav a")].filter((link) => link.host !== location.host);
  alert.append(...others.flatMap((link) => [link.cloneNode(true), " "]));
}

// Makes the children of parent equal to wanted. An element is kept and never moved if at most its numbers have changed,
// because anything else would end a selection.
function updateChildren(parent, wanted) {
  const isAlike = (a, b) => a.nodeType === Node.ELEMENT_NODE && a.nodeName === b.nodeName &&
    a.textContent.replace(NUMBER, "") === b.textContent.replace(NUMBER, "");
  wanted.forEach((next, i) => {
    const remaining = [...parent.childNodes].slice(i);
    const [current] = remaining;
    const later = wanted.slice(i + 1);
    const equalAt = remaining.findIndex((child) => isAlike(child, next) && child.isEqualNode(next));
    const isFree = (child) => !later.some((other) => isAlike(child, other) && other.isEqualNode(child));
    const keptAt = equalAt >= 0 ? equalAt : remaining.findIndex((child) => isAlike(child, next) && isFree(child));
    if (keptAt >= 0) {
      for (const child of remaining.slice(0, keptAt)) child.remove();
      updateNode(remaining[keptAt], next);
    } else if (current?.nodeName === next.nodeName && !later.some((other) => isAlike(current, other))) {
      updateNode(current, next);
    } else {
      parent.insertBefore(next, current ?? null);
    }
  });
  while (parent.childNodes.length > wanted.length) parent.lastChild.remove();
}

function updateNode(node, next) {
  if (node.nodeType === Node.TEXT_NODE) return updateText(node, next.data);
  for (const name of node.getAttributeNames()) if (!next.hasAttribute(name)) node.removeAttribute(name);
  for (const { name, value } of next.attributes) if (node.getAttribute(name) !== value) node.setAttribute(name, value);
  updateChildren(node, [...next.childNodes]);
}

// Replaces only the words that differ, or else those between the common start and the common end.
function updateText(node, text) {
  const [before, after] = [node.data, text].map((sentence) => sentence.split(/\\b/));
  const replace = (from, count, words) =>
    node.replaceData(before.slice(0, from).join("").length, before.slice(from, from + count).join("").length, words);
  if (before.length === after.length) {
    for (let i = before.length - 1; i >= 0; i--) if (before[i] !== after[i]) replace(i, 1, after[i]);
    return;
  }
  const shorter = Math.min(before.length, after.length);
  let prefix = 0;
  while (prefix < shorter && before[prefix] === after[prefix]) prefix++;
  let suffix = 0;
  while (prefix + suffix < shorter && before.at(-1 - suffix) === after.at(-1 - suffix)) suffix++;
  replace(prefix, before.length - prefix - suffix, after.slice(prefix, after.length - suffix).join(""));
}

${SHA256}

main.addEventListener("submit", (event) => {
  event.preventDefault();
  const token = main.querySelector("input").value.trim();
  headers.authorization = "Bearer " + sha256(new TextEncoder().encode("${STATUS_TOKEN_PREFIX}" + token));
  refresh();
});
repeat(refresh, REFRESH_MS);
repeat(probe, PROBE_MS);
`;
