// `status`: asks one node after another for its overview of the cluster, and prints it.
import type { Either } from "fp-ts/lib/Either.js";
import * as E from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import type { TaskEither } from "fp-ts/lib/TaskEither.js";
import { systemClock } from "../../base/clock/clock.ts";
import { discoveryMessageIn } from "../../runtime/diagnosis/fetch_reports.ts";
import { readAtMost } from "../../base/input/read_at_most.ts";
import { refused } from "../../base/input/bad_input.ts";
import { type Problem, reasonOf } from "../../base/problem.ts";
import { ClusterStatus } from "../../runtime/status/cluster_status.ts";
import { statusText } from "../../runtime/status/format.ts";
import { parseAddress } from "../../runtime/transport/address.ts";
import type { ExitCode } from "../exit_code.ts";
import type { Output } from "../terminal/output.ts";
import {
  clientToken,
  fetchFromNode,
  schemeOf,
  statusHeaders,
  type TlsChoice,
  TOKEN_VARIABLE,
  tokenFromEnvironment,
} from "./client_token.ts";
import { meetsJobRequirement } from "./doctor.ts";

export interface StatusOptions extends TlsChoice {
  readonly nodes: readonly string[];
  readonly tokenFile: string | undefined;
  readonly json: boolean;
  readonly requireJob?: boolean;
  readonly insecure?: boolean;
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

const UNEXPECTED_RESPONSE = "unexpected response; use the node's HTTP port, with --tls or --tls-ca if it serves TLS";

const HTTP_STATUS_HINTS: Readonly<Record<number, string>> = {
  401: `missing or wrong token; use --token-file or ${TOKEN_VARIABLE}`,
  403: "this host name is not allowed; see serve --allow-host",
  404: "no /cluster route; use the port of --http or --monitor",
};

/** Runs `status`. Exits with 0 if the cluster is healthy, 1 if it is not, and 2 if no node answered. */
export function status(
  { json, nodes, requireJob, tokenFile, ...tls }: StatusOptions,
  output: Output,
): TaskEither<Problem, ExitCode> {
  return async () => {
    const urls = E.traverseArray((node: string) => baseUrl(node, tls))(nodes.length > 0 ? nodes : LOCAL_NODES);
    if (E.isLeft(urls)) return urls;
    const token = clientToken(tokenFile, { clock: systemClock, token: tokenFromEnvironment });
    if (E.isLeft(token)) return token;
    const overview = await bestStatusOf(urls.right, (url) => statusHeaders(token.right, url, tls), tls);
    if (E.isLeft(overview)) return overview;
    output.out(json ? JSON.stringify(overview.right) : statusText(overview.right));
    const isHealthy = meetsJobRequirement({ requireJob }, overview.right, output) &&
      overview.right.health === "healthy";
    return E.right(isHealthy ? 0 : 1);
  };
}

/**
 * Asks the nodes in turn until one reports an available cluster. A node that reports an unavailable cluster may be on
 * the minority side of a partition, so its answer is used only if no better one follows.
 */
async function bestStatusOf(
  urls: readonly string[],
  headersFor: (url: string) => HeadersInit,
  tls: TlsChoice,
): Promise<Either<Problem, ClusterStatus>> {
  const failures: string[] = [];
  let best: ClusterStatus | undefined;
  for (const url of urls) {
    const answer = await fetchStatus(url, headersFor(url), tls);
    if (E.isLeft(answer)) {
      failures.push(`${url} (${answer.left})`);
      continue;
    }
    // A member knows more than a node that has not joined yet.
    if (best === undefined || answer.right.members.length > 0) best = answer.right;
    if (best.health !== "unavailable") break;
  }
  if (best !== undefined) return E.right(best);
  return refused(
    `No node returned its status: ${failures.join(", ")}. If the processes run, read their standard error, which ` +
      "names a command that never ends.",
  );
}

function baseUrl(node: string, tls: TlsChoice): Either<Problem, string> {
  if (/^https?:\/\//.test(node) && URL.canParse(node)) return E.right(node.replace(/\/+$/, ""));
  return E.isRight(parseAddress(node))
    ? E.right(`${schemeOf(tls)}://${node}`)
    : refused(`A node must be host:port or an HTTP(S) URL, got "${node}".`);
}

/** One node's overview, or the reason why it gave none. */
async function fetchStatus(url: string, headers: HeadersInit, tls: TlsChoice): Promise<Either<string, ClusterStatus>> {
  try {
    const signal = AbortSignal.timeout(TIMEOUT_MS);
    return await readStatus(await fetchFromNode(tls, `${url}/cluster`, { headers, signal }));
  } catch (error) {
    return E.left(describeFailure(error));
  }
}

async function readStatus(response: Response): Promise<Either<string, ClusterStatus>> {
  const body = response.body === null ? O.none : await readAtMost(response.body.getReader(), MAX_RESPONSE_BYTES);
  const waiting = response.status === 503 ? discoveryMessageIn(body) : null;
  if (waiting !== null) return E.right({ ...NO_CLUSTER, problems: [waiting] });
  if (!response.ok) return E.left(HTTP_STATUS_HINTS[response.status] ?? `HTTP status ${response.status}`);
  const value: unknown = JSON.parse(new TextDecoder().decode(O.toUndefined(body)));
  return ClusterStatus.is(value) ? E.right(value) : E.left(UNEXPECTED_RESPONSE);
}

function describeFailure(error: unknown): string {
  const why = reasonOf(error instanceof Error ? error.cause ?? error : error);
  if (error instanceof SyntaxError || /invalid HTTP/i.test(why)) return UNEXPECTED_RESPONSE;
  return /refused/i.test(why) ? "connection refused" : why;
}
