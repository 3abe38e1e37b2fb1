// The read-only status page. The server renders it, and `page_script.ts` keeps it current in the browser.
import { createHash } from "node:crypto";
import { textReply } from "../http/reply.ts";
import type { ClusterStatus, MemberOverview } from "./cluster_status.ts";
import { describeJob, jobAlarm } from "./describe_job.ts";
import { type Column, columnsOf, describeTolerance, footnotesOf, headlineOf } from "./format.ts";
import { SCRIPT } from "./page_script.ts";

export function statusPage(status: ClusterStatus): Response {
  const { health, job, members, nextSteps = [], problems, recent = [], release = [], warnings = [] } = status;
  const columns = columnsOf(status);
  const isAlarming = jobAlarm(status) !== undefined;
  const headline = headlineOf(status) + (isAlarming ? "." : "");
  const list = (title: string, items: readonly string[]): string =>
    items.length === 0 ? "" : `<h2>${title}</h2><ul>${items.map((item) => `<li>${withCode(item)}</li>`).join("")}</ul>`;
  return page(
    headline,
    `<section class="summary ${isAlarming ? "alarming" : escapeHtml(health)}">
      <h1>${escapeHtml(headline)}</h1><p>${escapeHtml(describeTolerance(status))}</p>
      ${list("Ongoing problems", problems)}${list("Release", release)}${list("Job", describeJob(job))}
      ${list("Next steps", nextSteps)}${list("Notes", warnings)}
    </section>
    <table aria-label="Members">
      <thead><tr>${columns.map(([title]) => `<th scope="col">${title}</th>`).join("")}</tr></thead>
      <tbody>${members.map((member) => memberRow(member, columns)).join("")}</tbody>
    </table>
    ${links(status)}
    ${recent.length === 0 ? "" : `<section class="recent">${list("Recent elections and outages", recent)}</section>`}
    ${footnotesOf(status).map((note) => `<p class="note">${withCode(note)}</p>`).join("")}`,
  );
}

/** The page of a process that has no node yet. It turns into the status page once the node runs. */
export function waitingPage(message: string): Response {
  return page("Waiting", `<section class="summary degraded"><h1>Waiting</h1><p>${withCode(message)}</p></section>`);
}

/** The body of the 401 response. It contains nothing about the cluster. */
export function signInPage(): Response {
  return page(
    "Token required",
    `<form class="summary">
      <h1>Token required</h1>
      <p><label for="token">Enter the token that the node was started with. It is kept only until you leave this page.</label></p>
      <input id="token" type="password" autocomplete="off" required autofocus> <button>Show status</button>
    </form>`,
  );
}

/** A peer supplies its own address, so only a plain host and port become a link. */
const HOST_AND_PORT = /^(?:[\w.-]+|\[[\da-f:.]+\]):\d{1,5}$/i;

/** The links stay on the page when its own node stops responding. */
function links({ members }: ClusterStatus): string {
  const items = members.flatMap(({ http = "", id }) =>
    HOST_AND_PORT.test(http) ? `<a href="//${http}/">node ${id}</a>` : []
  );
  return items.length < 2 ? "" : `<nav aria-label="Other nodes">The same page on ${items.join(", ")}</nav>`;
}

function memberRow(member: MemberOverview, columns: readonly Column[]): string {
  const cells = columns.map(([title, cell]) => `<td data-label="${title}">${escapeHtml(cell(member))}</td>`);
  return `<tr class="${escapeHtml(`${member.state} ${member.role}`)}">${cells.join("")}</tr>`;
}

function page(title: string, content: string): Response {
  const html = `<!doctype html><html lang="en"><meta charset="utf-8">
    <meta name="viewport" content="width=device-width, initial-scale=1">
    <title>${escapeHtml(title)} · raftfold</title><link rel="icon" href="data:,"><style>${STYLE}</style>
    <header><b>raftfold</b> cluster status<p role="alert"></p></header>
    <main>${content}</main><script type="module">${SCRIPT}</script></html>`;
  const response = textReply(html, "text/html; charset=utf-8");
  const hash = (source: string): string => `'sha256-${createHash("sha256").update(source).digest("base64")}'`;
  response.headers.set(
    "content-security-policy",
    `default-src 'none'; script-src ${hash(SCRIPT)}; style-src ${hash(STYLE)}; connect-src 'self'; img-src data:; ` +
      "form-action 'none'; frame-ancestors 'none'",
  );
  return response;
}

/** Escapes a sentence, and shows what it has between backticks as code. */
function withCode(text: string): string {
  return escapeHtml(text).replace(/`([^`]+)`/g, "<code>$1</code>");
}

function escapeHtml(text: string): string {
  return text.replace(/[&<>"']/g, (char) => `&#${char.charCodeAt(0)};`);
}

const STYLE = `
:root { color-scheme: light dark; --page: #f5f6f8; --card: #fff; --text: #1c2128; --muted: #57606a; --line: #d8dde3;
  --good: #17692f; --warn: #8a5700; --bad: #b91c28; }
@media (prefers-color-scheme: dark) {
  :root { --page: #101318; --card: #1a1f27; --text: #e6eaf0; --muted: #a0aab6; --line: #333b46;
    --good: #5fd17c; --warn: #e8b24a; --bad: #ff8a85; }
}
body { max-width: 70rem; margin: 0 auto; padding: 1.5rem 1rem; background: var(--page); color: var(--text);
  font: 16px/1.5 system-ui, sans-serif; overflow-wrap: break-word; }
.healthy, .up { --tone: var(--good); }
.degraded, .stalled { --tone: var(--warn); }
.alarming, .unavailable, .unreachable { --tone: var(--bad); }
.summary, .recent, table { background: var(--card); border: 1px solid var(--line); border-radius: 8px; margin: 1rem 0; }
.summary, .recent { padding: 1rem 1.25rem; border-left: 6px solid var(--tone, var(--line)); }
h1 { margin: 0; font-size: 1.75rem; color: var(--tone); }
h2 { margin: 1rem 0 0; font-size: 1rem; }
p, ul { margin: .25rem 0; }
code { font-size: .9em; padding: 0 .25em; border-radius: 4px; background: var(--page); }
ul { padding-left: 1.25rem; }
table { width: 100%; border-spacing: 0; font-variant-numeric: tabular-nums; }
th, td { padding: .65rem .85rem; text-align: left; white-space: nowrap; }
td { border-top: 1px solid var(--line); }
[data-label="Peer address"] { white-space: normal; overflow-wrap: anywhere; }
th, td::before, .note { color: var(--muted); font-size: .85rem; font-weight: 400; }
td:first-child, [data-label=State], .leader [data-label=Role] { font-weight: 600; }
[data-label=State] { color: var(--tone); }
[role=alert] { color: var(--bad); font-weight: 600; }
.recent h2 { margin: 0; }
a { color: inherit; }
.stale { filter: grayscale(1); opacity: .6; }
input, button { font: inherit; padding: .4rem .75rem; margin-top: .5rem; }
@media (max-width: 64rem) {
  thead { display: none; }
  tr { display: grid; grid-auto-flow: dense;
    grid-template-columns: repeat(3, minmax(0, 1fr)); gap: .4rem; padding: .75rem; }
  tr + tr { border-top: 1px solid var(--line); }
  td { padding: 0; border: 0; white-space: normal; font-size: .9rem; }
  [data-label="Peer address"] { grid-column: 1 / -1; }
  td::before { content: attr(data-label); display: block; font-size: .75rem; }
}
`;
