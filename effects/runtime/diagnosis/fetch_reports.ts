// Collects the input for `doctor` and `status`: it fetches the reports of the given nodes and of every member that they
// list, and records why an address returned none.
import * as E from "fp-ts/lib/Either.js";
import type { Either } from "fp-ts/lib/Either.js";
import { pipe } from "fp-ts/lib/function.js";
import * as O from "fp-ts/lib/Option.js";
import type { NodeId } from "../../../core/entry.ts";
import { LOST_MAJORITY } from "../findings/lost_majority.ts";
import type { Finding } from "../findings/finding.ts";
import { nextSteps } from "../findings/next_steps.ts";
import { isInstance } from "../../base/realm.ts";
import { diagnoseReports, votersIn } from "./report_evidence.ts";
import type { NoReportReason } from "./node_observations.ts";
import { decodeReport, isSameCluster, type NodeReport, removedIn } from "./node_report.ts";
import { readAtMost } from "../../base/input/read_at_most.ts";
import { reasonOf } from "../../base/problem.ts";
import type { Address } from "../storage/storage.ts";

/** The network operations, replaceable in tests. */
export interface ReportTransport {
  /** Sends a `GET` request. */
  readonly ask: (url: string, signal: AbortSignal) => Promise<Response>;
  /** Whether a TCP connection to the address succeeds. */
  readonly listens: (address: Address, signal: AbortSignal) => Promise<boolean>;
  /** Creates a signal that aborts after `ms`. */
  readonly timeout: (ms: number) => AbortSignal;
}

/** An address that returned no report. */
export interface MissingReport {
  readonly address: Address;
  /** The member expected at the address, if known. */
  readonly id: NodeId | null;
  readonly why: string;
  /** Null if the failure says nothing about the node's health. */
  readonly silence: NoReportReason | null;
  /** Whether the token was missing or wrong. */
  readonly isRefused: boolean;
  /** Set if the node runs but waits in discovery. `why` is then its own explanation. */
  readonly isDiscovering?: boolean;
}

export interface CollectedReports {
  /** The reports of the cluster that the first answering node belongs to. */
  readonly reports: readonly NodeReport[];
  /** The nodes that answered for another cluster. */
  readonly foreign?: readonly { readonly address: Address; readonly report: NodeReport }[];
  readonly unanswered: readonly MissingReport[];
}

const TIMEOUT_MS = 3_000;

/** Ample for a report, which has at most a few hundred observations. */
const MAX_REPORT_BYTES = 4 << 20;

/** Fetches reports from the nodes at `addresses` and from every member that they list. */
export async function fetchReports(addresses: readonly Address[], parts: ReportTransport): Promise<CollectedReports> {
  const reports = new Map<NodeId, NodeReport>();
  const unanswered: MissingReport[] = [];
  const foreign: { readonly address: Address; readonly report: NodeReport }[] = [];
  const asked = new Set<Address>();
  let next: readonly Target[] = addresses.map((address) => ({ address, id: null }));
  while (next.length > 0) {
    for (const { address } of next) asked.add(address);
    const answers = await Promise.all(next.map(({ address, id }) => fetchReport(address, id, parts)));
    for (const [i, answer] of answers.entries()) {
      if (E.isLeft(answer)) unanswered.push(answer.left);
      else if ([...reports.values()].every((known) => isSameCluster(known, answer.right))) {
        reports.set(answer.right.id, answer.right);
      } else foreign.push({ address: next[i].address, report: answer.right });
    }
    next = membersToAsk([...reports.values()], asked);
  }
  return {
    reports: [...reports.values()].sort((a, b) => a.id - b.id),
    foreign,
    unanswered: withIds(unanswered, [...reports.values()]),
  };
}

/** An address to ask, and the member that is expected there. */
interface Target {
  readonly address: Address;
  readonly id: NodeId | null;
}

/** The current members that `reports` list with an address, and that have neither answered nor been asked. */
function membersToAsk(reports: readonly NodeReport[], asked: ReadonlySet<Address>): readonly Target[] {
  const skipped = new Set([...reports.map(({ id }) => id), ...removedIn(reports)]);
  const idByAddress = new Map<Address, NodeId>();
  for (const { http, id } of reports.flatMap(({ members }) => members)) {
    if (http !== undefined && !skipped.has(id) && !asked.has(http)) idByAddress.set(http, id);
  }
  return Array.from(idByAddress, ([address, id]) => ({ address, id }));
}

/** Fills in the ids of nodes that were given only by address. */
function withIds(unanswered: readonly MissingReport[], reports: readonly NodeReport[]): readonly MissingReport[] {
  const ids = new Map(reports.flatMap(({ members }) => members).map(({ http, id }) => [http, id]));
  return unanswered.map((missing) => ({ ...missing, id: missing.id ?? ids.get(missing.address) ?? null }));
}

async function fetchReport(
  address: Address,
  id: NodeId | null,
  transport: ReportTransport,
): Promise<Either<MissingReport, NodeReport>> {
  const signal = transport.timeout(TIMEOUT_MS);
  let answer: Either<Absence, NodeReport>;
  try {
    const response = await transport.ask(`http://${address}/diagnosis`, signal);
    const body = response.body === null ? O.none : await readAtMost(response.body.getReader(), MAX_REPORT_BYTES);
    answer = reportIn(response.status, body);
  } catch (error) {
    if (isInstance(error, SyntaxError)) answer = E.left({ why: "the response is not JSON" });
    else answer = E.left(signal.aborted ? await explainTimeout(address, transport) : explainError(error));
  }
  return pipe(
    answer,
    E.mapLeft(({ why, ...details }) => ({ address, id, why, silence: null, isRefused: false, ...details })),
  );
}

/** Why an address returned no report. */
type Absence = Pick<MissingReport, "why"> & Partial<Pick<MissingReport, "silence" | "isRefused" | "isDiscovering">>;

/** Decodes a response. Throws a `SyntaxError` if the body of a success is not JSON. */
function reportIn(status: number, body: O.Option<Uint8Array>): Either<Absence, NodeReport> {
  if (status === 401) return E.left({ why: "missing or wrong token", isRefused: true });
  const waiting = status === 503 ? discoveryMessageIn(body) : null;
  if (waiting !== null) return E.left({ why: waiting, isDiscovering: true, silence: "empty" });
  if (status === 404) return E.left({ why: "no /diagnosis route: an old version, or not a node" });
  if (status !== 200 || O.isNone(body)) return E.left({ why: `HTTP status ${status}` });
  return pipe(decodeReport(JSON.parse(new TextDecoder().decode(body.value))), E.mapLeft((why) => ({ why })));
}

function explainError(error: unknown): Absence {
  const why = reasonOf(isInstance(error, Error) ? error.cause ?? error : error);
  return /refused/i.test(why) ? { why: "connection refused", silence: "refused" } : { why };
}

/** The kernel accepts a connection even for a stalled process, which distinguishes that from an unreachable machine. */
async function explainTimeout(address: Address, { listens, timeout }: ReportTransport): Promise<Absence> {
  const isListening = await listens(address, timeout(TIMEOUT_MS / 3)).catch(() => false);
  return isListening
    ? { why: "connected, but no response", silence: "mute" }
    : { why: "connection timed out", silence: "lost" };
}

/** The explanation in the body of a 503 response, if it comes from a node that waits in discovery. */
export function discoveryMessageIn(body: O.Option<Uint8Array>): string | null {
  try {
    const { discovering, message } = JSON.parse(new TextDecoder().decode(O.toUndefined(body))).error;
    return discovering === true && typeof message === "string" ? message : null;
  } catch {
    return null; // The body is not a node's error.
  }
}

/** Diagnoses the cluster from its members' answers. */
export function diagnoseCollected({ reports, unanswered }: CollectedReports): readonly Finding[] {
  const silent = new Map<NodeId, NoReportReason>();
  for (const { id, silence } of unanswered) if (id !== null && silence !== null) silent.set(id, silence);
  return diagnoseReports(reports, silent);
}

/** One sentence for each node that answered for another cluster. */
export function describeForeign({ foreign = [], reports: [firstReport] }: CollectedReports): readonly string[] {
  const nameOf = ({ cluster, clusterId }: NodeReport): string => clusterId ?? cluster;
  return foreign.map(({ address, report }) =>
    `There are two different clusters: node ${report.id} at ${address} belongs to cluster ${nameOf(report)}, and ` +
    `node ${firstReport.id} to cluster ${nameOf(firstReport)}. They share no data.`
  );
}

/** The next steps for the findings of {@linkcode diagnoseCollected}. */
export function adviseCollected(
  findings: readonly Finding[],
  { foreign = [], reports }: CollectedReports,
): readonly string[] {
  const voters = votersIn(reports);
  const hasLeader = reports.some(({ id, lead }) => lead !== null && voters.includes(id));
  const protocols = reports.flatMap(({ protocols = [] }) => protocols);
  const ephemeral = new Map<NodeId, number>();
  for (const { ephemeralExpect, id } of reports.flatMap(({ members }) => members)) {
    if (ephemeralExpect) ephemeral.set(id, ephemeralExpect);
  }
  const situation = { voters, hasLeader, ephemeral, protocols, hasRival: foreign.length > 0 };
  // An ephemeral member that was removed rejoins or leaves without an operator.
  const needsOperator = ({ cause }: Finding): boolean =>
    cause.type !== "Removed" || !reports.some(({ forming, id }) => id === cause.node && forming !== undefined);
  // A node without a leader cannot know that the others serve, and that its remedy would destroy their data.
  const [startOfRemedy] = LOST_MAJORITY.split(".", 1);
  const withoutRemedy = (waitsFor: string): string => hasLeader ? waitsFor.split(`. ${startOfRemedy}`, 1)[0] : waitsFor;
  return [
    ...nextSteps(findings.filter(needsOperator), situation),
    ...reports.flatMap(({ forming, id }) => forming ? `Node ${id} waits for ${withoutRemedy(forming.waitsFor)}.` : []),
  ];
}
