/**
 * Asks nodes for their reports, and the members that they name for theirs.
 *
 * @module
 */
import * as E from "fp-ts/lib/Either.js";
import type { Either } from "fp-ts/lib/Either.js";
import { pipe } from "fp-ts/lib/function.js";
import * as O from "fp-ts/lib/Option.js";
import type { NodeId } from "../../../core/entry.ts";
import type { Finding } from "../findings/finding.ts";
import { diagnose, type Silence } from "./diagnose.ts";
import { decodeReport, type NodeReport } from "./node_report.ts";
import { readAtMost } from "../http/read_at_most.ts";
import { reasonOf } from "../problem.ts";
import type { Address } from "../storage/storage.ts";

/** How nodes are asked. */
export interface AskingParts {
  /** Sends a `GET`, and gives it up when `signal` aborts. */
  readonly ask: (url: string, signal: AbortSignal) => Promise<Response>;
  /** Whether something listens at an address. */
  readonly listens: (address: Address, signal: AbortSignal) => Promise<boolean>;
  /** Aborts after so many milliseconds. */
  readonly timeout: (ms: number) => AbortSignal;
}

/** Somebody who gave no report. */
export interface Unanswered {
  readonly address: Address;
  /** The node, if it is known who should be there. */
  readonly id: NodeId | null;
  /** Why, in words. */
  readonly why: string;
  /** What that says of the node, if it says something. */
  readonly silence: Silence | null;
  /** Whether a token is missing, or another one. */
  readonly isRefused: boolean;
}

/** What came of asking. */
export interface Answers {
  readonly reports: readonly NodeReport[];
  readonly unanswered: readonly Unanswered[];
}

/** A node that is paused, or that nothing reaches, is given up after this long. */
const TIMEOUT_MS = 3_000;

/** A report has at most some hundred observations. */
const MOST_BYTES = 4 << 20;

/** Asks the nodes at `addresses`, and every member that they know of. */
export async function askReports(addresses: readonly Address[], parts: AskingParts): Promise<Answers> {
  const reports = new Map<NodeId, NodeReport>();
  const unanswered: Unanswered[] = [];
  const asked = new Set<Address>();
  let next: readonly { readonly address: Address; readonly id: NodeId | null }[] = addresses.map((address) => ({
    address,
    id: null,
  }));
  while (next.length > 0) {
    for (const { address } of next) asked.add(address);
    const answers = await Promise.all(next.map(({ address, id }) => askOne(address, id, parts)));
    for (const answer of answers) {
      if (E.isLeft(answer)) unanswered.push(answer.left);
      else reports.set(answer.right.id, answer.right);
    }
    const members = new Map(
      [...reports.values()].flatMap(({ members }) => members).flatMap(({ http, id }) =>
        http === undefined || reports.has(id) || asked.has(http) ? [] : [[http, id] as const]
      ),
    );
    next = [...members].map(([address, id]) => ({ address, id }));
  }
  return {
    reports: [...reports.values()].sort((a, b) => a.id - b.id),
    unanswered: named(unanswered, [...reports.values()]),
  };
}

/** Who is where that was asked by its address alone. */
function named(unanswered: readonly Unanswered[], reports: readonly NodeReport[]): readonly Unanswered[] {
  const ids = new Map(reports.flatMap(({ members }) => members).map(({ http, id }) => [http, id]));
  return unanswered.map((one) => ({ ...one, id: one.id ?? ids.get(one.address) ?? null }));
}

async function askOne(
  address: Address,
  id: NodeId | null,
  { ask, listens, timeout }: AskingParts,
): Promise<Either<Unanswered, NodeReport>> {
  const because = (why: string): Unanswered => ({ address, id, why, silence: null, isRefused: false });
  const failed = (why: string, more: Partial<Unanswered> = {}): Either<Unanswered, never> =>
    E.left({ ...because(why), ...more });
  const signal = timeout(TIMEOUT_MS);
  try {
    const response = await ask(`http://${address}/diagnosis`, signal);
    const body = response.body === null ? O.none : await readAtMost(response.body.getReader(), MOST_BYTES);
    if (response.status === 401) return failed("it asks for a token, or for another one", { isRefused: true });
    if (response.status === 404) return failed("it runs a version that keeps no journal, or is no node");
    if (response.status !== 200 || O.isNone(body)) return failed(`it answered ${response.status}`);
    return pipe(decodeReport(JSON.parse(new TextDecoder().decode(body.value))), E.mapLeft(because));
  } catch (error) {
    if (error instanceof SyntaxError) return failed("it is no node");
    const why = reasonOf(error instanceof Error ? error.cause ?? error : error);
    if (!signal.aborted) {
      return /refused/i.test(why) ? failed("nobody listens there", { silence: "refused" }) : failed(why);
    }
    const isThere = await listens(address, timeout(TIMEOUT_MS / 3)).catch(() => false);
    return isThere
      ? failed("it takes connections and does not answer", { silence: "mute" })
      : failed("nothing came back", { silence: "lost" });
  }
}

/** Diagnoses the cluster from its members' answers. */
export function diagnoseAnswers({ reports, unanswered }: Answers): readonly Finding[] {
  return diagnose(
    reports,
    new Map(unanswered.flatMap(({ id, silence }) => id === null || silence === null ? [] : [[id, silence]])),
  );
}
