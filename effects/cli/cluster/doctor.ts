// `doctor`: diagnoses a running cluster from its nodes' recent observations. `status`: prints its overview.
import type { Either } from "fp-ts/lib/Either.js";
import * as E from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import type { TaskEither } from "fp-ts/lib/TaskEither.js";
import * as TE from "fp-ts/lib/TaskEither.js";
import { pipe } from "fp-ts/lib/function.js";
import { type Clock, systemClock } from "../../base/clock/clock.ts";
import {
  adviseCollected,
  type CollectedReports,
  describeForeign,
  diagnoseCollected,
  discoveryMessageIn,
  fetchReports,
  type MissingReport,
  type ReportTransport,
} from "../../runtime/diagnosis/fetch_reports.ts";
import { type NodeReport, removedIn, tieBreakersIn } from "../../runtime/diagnosis/node_report.ts";
import { describeFinding } from "../../runtime/findings/describe_finding.ts";
import type { Finding } from "../../runtime/findings/finding.ts";
import { readAtMost } from "../../base/input/read_at_most.ts";
import { BadInput, refused } from "../../base/input/bad_input.ts";
import { escapeControls } from "../../base/logging/writers.ts";
import { type Problem, reasonOf } from "../../base/problem.ts";
import { ClusterStatus } from "../../runtime/status/cluster_status.ts";
import { adviseOnJob, describeJob, jobAlarm } from "../../runtime/status/describe_job.ts";
import { statusText } from "../../runtime/status/format.ts";
import { isHarmlessLoss, remarksIn } from "../../runtime/status/remarks.ts";
import { summarizeIfPossible } from "../../runtime/status/summarize.ts";
import { parseAddress } from "../../runtime/transport/address.ts";
import type { ExitCode } from "../exit_code.ts";
import type { Output } from "../terminal/output.ts";
import {
  authorizationHeaders,
  clientToken,
  fetchFromNode,
  schemeOf,
  type TlsChoice,
  TOKEN_ADVICE,
  TOKEN_VARIABLE,
  tokenFromEnvironment,
} from "./client_token.ts";
import type { DoctorOptions } from "./options.ts";
import { isRoutineMove } from "../../runtime/findings/move_reasons.ts";

/** The command's I/O, replaceable in tests. */
export interface DoctorParts extends Omit<ReportTransport, "ask"> {
  readonly clock: Clock;
  readonly ask: (
    url: string,
    options: { readonly headers: Readonly<Record<string, string>>; readonly signal: AbortSignal },
  ) => Promise<Response>;
  /** Reads the token from the environment. */
  readonly token: () => string | undefined;
}

/** Keeps the output readable during an incident. `--json` has all findings. */
const MAX_FINDINGS = 5;

/** Prints the findings. Exits with 0 if they are at most notes, 1 for a problem, and 2 if no node answered. */
export function doctor(
  options: DoctorOptions,
  output: Output,
  parts: DoctorParts = systemParts(options),
): TaskEither<Problem, ExitCode> {
  const { json } = options;
  const nodes = options.nodes.map((node) => node.replace(/^https?:\/\/([^/]+)\/?$/, "$1"));
  // The members announce their addresses without a scheme.
  const scheme = options.nodes.some((node) => node.startsWith("https://")) ? "https:" : "http:";
  return pipe(
    TE.fromEither(pipe(nodes, E.traverseArray(checkAddress))),
    TE.flatMapEither(() => clientToken(options.tokenFile, parts)),
    TE.flatMap((token) => {
      const headers = authorizationHeaders(token);
      const ask: ReportTransport["ask"] = (url, signal) => parts.ask(url.replace("http:", scheme), { headers, signal });
      return TE.fromTask(() => fetchReports(nodes, { ...parts, ask }));
    }),
    TE.flatMapEither(checkReports),
    TE.map((answers): ExitCode => {
      const findings = diagnoseCollected(answers);
      const overview = summarizeIfPossible(answers);
      output.out((json ? asJson : asText)(findings, answers, overview));
      // Without the overview, which lists a missing member at once, even during a staggered start.
      const isFine = describeProblems(findings.filter((one) => !isNote(one)), answers).length === 0;
      return meetsJobRequirement(options, overview, output) && isFine ? 0 : 1;
    }),
  );
}

function isNote(finding: Finding): boolean {
  return isRoutineMove(finding) || isHarmlessLoss(finding);
}

/** A deploy that waits for these commands must be able to ship the fix for a failing job, so the job needs a flag. */
function meetsJobRequirement(
  { requireJob = false }: { readonly requireJob?: boolean },
  overview: ClusterStatus | undefined,
  output: Output,
): boolean {
  if (requireJob && overview?.job === undefined) output.err("--require-job was given, but no member reports a job.");
  return !requireJob || overview?.job?.state === "running";
}

function systemParts(tls: TlsChoice): DoctorParts {
  return {
    clock: systemClock,
    ask: (url, options) => fetchFromNode(tls, url, options),
    listens: async (address, signal) => {
      const at = parseAddress(address);
      if (E.isLeft(at)) return false;
      const connection = await Deno.connect({ ...at.right, signal });
      connection.close();
      return true;
    },
    timeout: (ms) => AbortSignal.timeout(ms),
    token: tokenFromEnvironment,
  };
}

function checkAddress(text: string): Either<Problem, void> {
  return pipe(parseAddress(text), E.bimap((why) => new BadInput(`Invalid address ${text}: ${why}.`), () => undefined));
}

/** Requires that at least one node answered. */
function checkReports(answers: CollectedReports): Either<Problem, CollectedReports> {
  const { reports, unanswered } = answers;
  const tried = unanswered.map(({ address, why }) => `${address} (${why})`).join(", ");
  if (reports.length === 0 && !unanswered.some(({ isDiscovering }) => isDiscovering)) {
    const advice = unanswered.some(({ isRefused }) => isRefused)
      ? TOKEN_ADVICE
      : "If none is running, read their logs or run explain on their recordings.";
    return E.left(new BadInput(`No node answered: ${tried}. ${advice}`));
  }
  return E.right(answers);
}

function asJson(findings: readonly Finding[], answers: CollectedReports, overview?: ClusterStatus): string {
  const { foreign = [], reports, unanswered } = answers;
  return JSON.stringify({
    findings: findings.map((finding) => ({
      text: describeFinding(finding),
      ...finding,
      ...isNote(finding) && { isNote: true },
    })),
    problems: overview?.problems,
    warnings: overview?.warnings,
    job: overview?.job,
    nextSteps: [...adviseCollected(findings, answers), ...adviseOnJob(overview?.job)],
    otherClusters: foreign.map(({ address, report: { cluster, clusterId, id } }) => ({
      address,
      id,
      cluster,
      clusterId,
    })),
    nodes: reports.map(({ id, lead, since }) => ({ id, lead, since })),
    unanswered: unanswered.map(({ address, id, why }) => ({ address, id, why })),
  });
}

function asText(findings: readonly Finding[], answers: CollectedReports, overview?: ClusterStatus): string {
  const { reports, unanswered } = answers;
  const shown = sortByImportance(findings.filter((one) => !isNote(one)));
  const notes = sortByImportance(findings.filter(isNote));
  const more = findings.length - shown.length - notes.length;
  const problems = describeProblems(shown, answers, overview);
  const job = overview?.job;
  const alarm = overview && jobAlarm(overview);
  const hasSetback = (job?.lastFailure ?? job?.lastAbort ?? job?.stuck) !== undefined;
  const allClear = hasSetback ? "No problem was found in the cluster." : "No problem was found.";
  const lines = [
    ...alarm === undefined
      ? [...problems.length === 0 ? [allClear] : problems, ...describeJob(job)]
      : [alarm, ...describeJob(job), ...problems],
    ...[...adviseCollected(findings, answers), ...adviseOnJob(job)].map((step) => `Next: ${step}`),
    ...remarksIn(reports).warnings.map((warning) => `Note: ${warning}`),
    ...notes.map((note) => `Note: ${describeFinding(note)}`),
    "",
    ...more === 0 ? [] : [`${more} more, older or less severe: see --json.`],
    reports.length === 0 ? "No member of a cluster answered." : describeScope(reports),
    ...tieBreakersIn(reports).map((id) =>
      `Node ${id} is a tie-breaker, which passes leadership on whenever it is elected.`
    ),
    ...describeMissing(reports, unanswered),
  ];
  return lines.map(escapeControls).join("\n");
}

function describeProblems(
  findings: readonly Finding[],
  answers: CollectedReports,
  overview?: ClusterStatus,
): readonly string[] {
  // A finding needs some seconds of evidence, but the overview already shows a member that is missing now.
  const recent = findings.some(({ to }) => to === null) ? [] : overview?.problems ?? [];
  return [
    ...new Set([
      ...describeForeign(answers),
      ...recent,
      ...remarksIn(answers.reports).risks,
      ...findings.map(describeFinding),
      ...describeDiscovering(answers),
    ]),
  ];
}

function describeDiscovering({ unanswered }: CollectedReports): readonly string[] {
  return unanswered.filter(({ isDiscovering }) => isDiscovering).map(({ address, why }) => `At ${address}: ${why}`);
}

/** Ongoing findings first, then alerts, then those with consequences, then the most recent. */
function sortByImportance(findings: readonly Finding[]): readonly Finding[] {
  const weight = ({ cause, effects, to }: Finding): number => {
    const severity = cause.type === "Alert" ? 2 : effects.length > 0 ? 1 : 0;
    return to === null ? 3 + severity : severity;
  };
  return findings.toSorted((a, b) => weight(b) - weight(a) || b.from - a.from).slice(0, MAX_FINDINGS);
}

function describeScope(reports: readonly NodeReport[]): string {
  const starts = reports.map(({ since }) => new Date(since).toISOString().slice(0, 19).replace("T", " ")).sort();
  const since = starts[0];
  const latest = starts.at(-1);
  const limit = latest === since ? "" : ` (all of them since ${latest})`;
  const ids = reports.map(({ id }) => id).join(", ");
  const removed = removedIn(reports);
  const current = reports.filter(({ id }) => !removed.includes(id));
  const leads = current.map(({ lead }) => lead).find((lead) => lead !== null);
  const leader = current.length === 0
    ? "ask a member, since only removed nodes answered"
    : leads === undefined
    ? "no leader is known"
    : `node ${leads} leads`;
  const source = reports.length === 1 ? `report of node ${ids}` : `reports of nodes ${ids}`;
  return `Looked at the ${source} since ${since} UTC${limit}: stalls, slow writes, disks, connections, elections, ` +
    `restarts, clocks and failed requests. Now ${leader}.`;
}

function describeMissing(reports: readonly NodeReport[], unanswered: readonly MissingReport[]): readonly string[] {
  const silent = unanswered.filter(({ isDiscovering }) => !isDiscovering).map(({ address, id, why }) =>
    `No report from ${id === null ? "the node" : `node ${id}`} at ${address}: ${why}.`
  );
  const known = new Set([...removedIn(reports), ...reports.map(({ id }) => id), ...unanswered.map(({ id }) => id)]);
  const members = new Set(reports.flatMap(({ members }) => members.map(({ id }) => id)));
  const unknown = [...members].filter((id) => !known.has(id));
  return [...silent, ...unknown.map((id) => `Node ${id} was not asked: its HTTP address is unknown.`)];
}

export interface StatusOptions extends TlsChoice {
  readonly nodes: readonly string[];
  readonly tokenFile: string | undefined;
  readonly json: boolean;
  readonly requireJob?: boolean;
}

/** The default HTTP addresses of `start`. */
const LOCAL_NODES = ["127.0.0.1:6480", "127.0.0.1:6481", "127.0.0.1:6482"];

/** Leaves the node time to wait for unreachable members. */
const TIMEOUT_MS = 8_000;
const MAX_RESPONSE_BYTES = 1 << 20;

/** The overview of a node that waits in discovery. */
const NO_CLUSTER: ClusterStatus = {
  health: "unavailable",
  problems: [],
  notes: [],
  members: [],
  failureTolerance: null,
  cluster: "",
  leader: null,
  term: 0,
  commit: 0,
  observer: 0,
};

const HTTP_STATUS_HINTS: Readonly<Record<number, string>> = {
  401: `missing or wrong token; use --token-file or ${TOKEN_VARIABLE}`,
  403: "this host name is not allowed; see serve --allow-host",
  404: "no /cluster route; use the port of --http or --monitor",
};

export function status(
  { json, nodes, requireJob, tokenFile, ...tls }: StatusOptions,
  output: Output,
): TaskEither<Problem, ExitCode> {
  return async () => {
    const urls = E.traverseArray((node: string) => baseUrl(node, tls))(nodes.length > 0 ? nodes : LOCAL_NODES);
    if (E.isLeft(urls)) return urls;
    const token = clientToken(tokenFile, { clock: systemClock, token: tokenFromEnvironment });
    if (E.isLeft(token)) return token;
    const failures: string[] = [];
    let overview: ClusterStatus | undefined;
    for (const url of urls.right) {
      const answer = await fetchStatus(url, authorizationHeaders(token.right), tls);
      if (E.isLeft(answer)) failures.push(`${url} (${answer.left})`);
      // A member says more than a node that has not joined yet.
      else if (overview === undefined || answer.right.members.length > 0) overview = answer.right;
      // An unavailable node may be on the minority side of a partition, so the next one is asked too.
      if (overview !== undefined && overview.health !== "unavailable") break;
    }
    if (overview === undefined) return refused(`No node returned its status: ${failures.join(", ")}.`);
    output.out(json ? JSON.stringify(overview) : statusText(overview));
    return E.right(meetsJobRequirement({ requireJob }, overview, output) && overview.health === "healthy" ? 0 : 1);
  };
}

function baseUrl(node: string, tls: TlsChoice): Either<Problem, string> {
  if (/^https?:\/\//.test(node) && URL.canParse(node)) return E.right(node.replace(/\/+$/, ""));
  return E.isRight(parseAddress(node))
    ? E.right(`${schemeOf(tls)}://${node}`)
    : refused(`A node must be host:port or an HTTP(S) URL, got "${node}".`);
}

async function fetchStatus(url: string, headers: HeadersInit, tls: TlsChoice): Promise<Either<string, ClusterStatus>> {
  const notStatus = E.left("unexpected response; use the node's HTTP port, with --tls or --tls-ca if it serves TLS");
  try {
    const response = await fetchFromNode(tls, `${url}/cluster`, {
      headers,
      signal: AbortSignal.timeout(TIMEOUT_MS),
    });
    const body = response.body === null ? O.none : await readAtMost(response.body.getReader(), MAX_RESPONSE_BYTES);
    const waiting = response.status === 503 ? discoveryMessageIn(body) : null;
    if (waiting !== null) return E.right({ ...NO_CLUSTER, problems: [waiting] });
    if (!response.ok) return E.left(HTTP_STATUS_HINTS[response.status] ?? `HTTP status ${response.status}`);
    const value: unknown = JSON.parse(new TextDecoder().decode(O.toUndefined(body)));
    return ClusterStatus.is(value) ? E.right(value) : notStatus;
  } catch (error) {
    const why = reasonOf(error instanceof Error ? error.cause ?? error : error);
    if (error instanceof SyntaxError || /invalid HTTP/i.test(why)) return notStatus;
    return E.left(/refused/i.test(why) ? "connection refused" : why);
  }
}
