// `doctor`: diagnoses a running cluster from its nodes' recent observations. It collects a report from every member that it
// can reach, and `doctor_report.ts` formats the findings.
import type { Either } from "fp-ts/lib/Either.js";
import * as E from "fp-ts/lib/Either.js";
import type { TaskEither } from "fp-ts/lib/TaskEither.js";
import * as TE from "fp-ts/lib/TaskEither.js";
import { pipe } from "fp-ts/lib/function.js";
import { type Clock, systemClock } from "../../base/clock/clock.ts";
import {
  type CollectedReports,
  diagnoseCollected,
  fetchReports,
  type ReportTransport,
} from "../../runtime/diagnosis/fetch_reports.ts";
import { BadInput } from "../../base/input/bad_input.ts";
import type { Problem } from "../../base/problem.ts";
import type { ClusterStatus } from "../../runtime/status/cluster_status.ts";
import { summarizeIfPossible } from "../../runtime/status/summarize.ts";
import { parseAddress } from "../../runtime/transport/address.ts";
import type { ExitCode } from "../exit_code.ts";
import type { Output } from "../terminal/output.ts";
import {
  clientToken,
  fetchFromNode,
  schemeOf,
  statusHeaders,
  type TlsChoice,
  TOKEN_ADVICE,
  tokenFromEnvironment,
} from "./client_token.ts";
import type { DoctorOptions } from "./options.ts";
import { asJson, asText, describeProblems, isNote } from "./doctor_report.ts";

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

/** Prints the findings. Exits with 0 if they are at most notes, 1 for a problem, and 2 if no node answered. */
export function doctor(
  options: DoctorOptions,
  output: Output,
  parts: DoctorParts = systemParts(options),
): TaskEither<Problem, ExitCode> {
  const { json } = options;
  const nodes = options.nodes.map((node) => node.replace(/^https?:\/\/([^/]+)\/?$/, "$1"));
  // The members announce their addresses without a scheme.
  const scheme = options.nodes.some((node) => node.startsWith("https://")) ? "https" : schemeOf(options);
  return pipe(
    TE.fromEither(pipe(nodes, E.traverseArray(checkAddress))),
    TE.flatMapEither(() => clientToken(options.tokenFile, parts)),
    TE.flatMap((token) => {
      const ask: ReportTransport["ask"] = (plainUrl, signal) => {
        const url = plainUrl.replace("http", scheme);
        return parts.ask(url, { headers: statusHeaders(token, url, options), signal });
      };
      return TE.fromTask(() => fetchReports(nodes, { ...parts, ask }));
    }),
    TE.flatMapEither(checkReports),
    TE.map((answers): ExitCode => {
      const findings = diagnoseCollected(answers);
      const overview = summarizeIfPossible(answers);
      output.out((json ? asJson : asText)(findings, answers, overview));
      // Without the overview, which lists a missing member at once, even during a staggered start.
      const isFine = describeProblems(findings.filter((finding) => !isNote(finding)), answers).length === 0;
      return meetsJobRequirement(options, overview, output) && isFine ? 0 : 1;
    }),
  );
}

/** A deploy that waits for these commands must be able to ship the fix for a failing job, so the job needs a flag. */
export function meetsJobRequirement(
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
