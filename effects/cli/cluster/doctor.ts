// `doctor`: diagnoses a running cluster from its nodes' recent observations.
import { pipe } from "fp-ts/lib/function.js";
import * as E from "fp-ts/lib/Either.js";
import type { Either } from "fp-ts/lib/Either.js";
import * as TE from "fp-ts/lib/TaskEither.js";
import type { TaskEither } from "fp-ts/lib/TaskEither.js";
import { type Clock, systemClock } from "../../runtime/clock/clock.ts";
import { type NodeReport, removedIn } from "../../runtime/diagnosis/node_report.ts";
import { describeFinding } from "../../runtime/findings/describe_finding.ts";
import type { Finding } from "../../runtime/findings/finding.ts";
import { BadInput } from "../../runtime/input/bad_input.ts";
import { escapeControls } from "../../runtime/logging/writers.ts";
import type { Problem } from "../../runtime/problem.ts";
import { parseAddress } from "../../runtime/transport/address.ts";
import type { ExitCode } from "../exit_code.ts";
import type { Output } from "../terminal/output.ts";
import {
  adviseCollected,
  type CollectedReports,
  describeForeign,
  diagnoseCollected,
  fetchReports,
  type MissingReport,
  type ReportTransport,
} from "../../runtime/diagnosis/fetch_reports.ts";
import {
  authorizationHeaders,
  clientToken,
  fetchFromNode,
  type TlsChoice,
  TOKEN_ADVICE,
  TOKEN_VARIABLE,
} from "./client_token.ts";
import type { DoctorOptions } from "./options.ts";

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

/** Prints the findings. Exits with 0 if there are none, 1 if there are, and 2 if no node answered. */
export function doctor(
  options: DoctorOptions,
  output: Output,
  parts: DoctorParts = systemParts(options),
): TaskEither<Problem, ExitCode> {
  const { json, nodes } = options;
  return pipe(
    TE.fromEither(pipe(nodes, E.traverseArray(checkAddress))),
    TE.flatMapEither(() => clientToken(options.tokenFile, parts)),
    TE.flatMap((token) => {
      const headers = authorizationHeaders(token);
      const asking = { ...parts, ask: (url: string, signal: AbortSignal) => parts.ask(url, { headers, signal }) };
      return TE.fromTask(() => fetchReports(nodes, asking));
    }),
    TE.flatMapEither(checkReports),
    TE.map((answers): ExitCode => {
      const findings = diagnoseCollected(answers);
      output.out(json ? asJson(findings, answers) : asText(findings, answers));
      return [...findings, ...describeForeign(answers), ...describeDiscovering(answers)].length === 0 ? 0 : 1;
    }),
  );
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
    token: () => Deno.env.get(TOKEN_VARIABLE),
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

function asJson(findings: readonly Finding[], answers: CollectedReports): string {
  const { foreign = [], reports, unanswered } = answers;
  return JSON.stringify({
    findings: findings.map((finding) => ({ text: describeFinding(finding), ...finding })),
    nextSteps: adviseCollected(findings, answers),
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

function asText(findings: readonly Finding[], answers: CollectedReports): string {
  const { reports, unanswered } = answers;
  const shown = sortByImportance(findings);
  const more = findings.length - shown.length;
  const problems = [...describeForeign(answers), ...shown.map(describeFinding), ...describeDiscovering(answers)];
  const lines = [
    ...problems.length === 0 ? ["No problem was found."] : problems,
    ...adviseCollected(findings, answers).map((step) => `Next: ${step}`),
    "",
    ...more === 0 ? [] : [`${more} more, older or less severe: see --json.`],
    reports.length === 0 ? "No member of a cluster answered." : describeScope(reports),
    ...describeMissing(reports, unanswered),
  ];
  return lines.map(escapeControls).join("\n");
}

function describeDiscovering({ unanswered }: CollectedReports): readonly string[] {
  return unanswered.filter(({ isDiscovering }) => isDiscovering).map(({ address, why }) => `At ${address}: ${why}`);
}

/** Ongoing findings first, then those with consequences, then the most recent. */
function sortByImportance(findings: readonly Finding[]): readonly Finding[] {
  const weight = ({ effects, to }: Finding): number => (to === null ? 2 : 0) + (effects.length > 0 ? 1 : 0);
  return findings.toSorted((a, b) => weight(b) - weight(a) || b.from - a.from).slice(0, MAX_FINDINGS);
}

function describeScope(reports: readonly NodeReport[]): string {
  const since = new Date(Math.max(...reports.map(({ since }) => since))).toISOString().slice(0, 19).replace("T", " ");
  const ids = reports.map(({ id }) => id).join(", ");
  const removed = removedIn(reports);
  const current = reports.filter(({ id }) => !removed.includes(id));
  const leads = current.map(({ lead }) => lead).find((lead) => lead !== null);
  const leader = current.length === 0
    ? "ask a member, since only removed nodes answered"
    : leads === undefined
    ? "no leader is known"
    : `node ${leads} leads`;
  return `Looked at the reports of nodes ${ids} since ${since} UTC: stalls, slow writes, disks, connections, elections, ` +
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
