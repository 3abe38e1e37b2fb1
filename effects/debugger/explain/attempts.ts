// Reports the retries of a client request, as part of explaining an entry or a step.
//
// An attempt is any proposal that carries the same request. RaftKV's requests are identified by their session and sequence
// number, or by their idempotency key. For other commands, only equal bytes suggest a retry.
import type { EntryId, Proposal } from "../../../core/entry.ts";
import { equalBytes } from "../../base/bytes.ts";
import { LeftOut } from "../../wire/left_out.ts";
import { pushTo } from "../../base/collections/push_to.ts";
import type { Timeline } from "../timeline/timeline.ts";
import { describeObjection, describeRejection, position } from "../../describe/describe.ts";
import { kvRequestIn } from "./kv_data.ts";
import { formatSteps, type Narrator } from "../../describe/sentence.ts";
import type { ProposalOutcome } from "../timeline/index/requests.ts";
import { findWrites, type Write } from "../timeline/index/writes.ts";
import { capital, listInWords } from "../../base/words.ts";

/** The attempt that the caller is explaining. */
interface KnownAttempt {
  /** The first step that handled its proposal. */
  readonly firstStep: number;
  /** Its log position, or null if it was never appended. */
  readonly id: EntryId | null;
}

interface AppendedAttempt {
  readonly id: EntryId;
  /** The step of its own proposal, or null if it has none that is recorded. */
  readonly proposedIn: number | null;
}

/** Reports the attempts of the request in `entry`, other than the `known` one. */
export function narrateAttempts(timeline: Timeline, entry: Proposal, known: KnownAttempt, narrator: Narrator): void {
  // Empty and unrecorded payloads cannot be compared.
  if (entry.data.length === 0 || entry.data instanceof LeftOut) return;
  const request = entry.type === "normal" ? kvRequestIn(entry.data) : null;
  const attempts = findWrites(timeline, (other) => isSameRequest(other, entry, request) ? other : null);
  const failed = failedAttempts(attempts, known);
  const appended = appendedAttempts(attempts, known);

  const subject = request === null ? "The same bytes were" : `${capital(request)} was`;
  for (const [reason, steps] of failed) {
    narrator.say(1, `${subject} also proposed in ${formatSteps(steps)}, but never appended: ${reason}.`, steps);
  }
  if (request === null || appended.length === 0) return;

  const also = known.id === null ? "" : " also";
  const hasDuplicates = known.id !== null || appended.length > 1;
  const note = hasDuplicates ? ": only the first committed copy is applied, and the duplicates return its result" : "";
  const steps = appended.map(({ proposedIn }) => proposedIn);
  narrator.say(1, `${capital(request)} is${also} at ${formatPositions(appended)}${note}.`, steps);
}

/** `request` is the identity of the request in `entry`, if it has one. */
function isSameRequest({ data, type }: Proposal, entry: Proposal, request: string | null): boolean {
  if (type !== entry.type || data instanceof LeftOut) return false;
  return request === null ? equalBytes(data, entry.data) : kvRequestIn(data) === request;
}

/** The steps that proposed another attempt that was never appended, by the reason. */
function failedAttempts(
  attempts: readonly Write<Proposal>[],
  { firstStep }: KnownAttempt,
): ReadonlyMap<string, readonly number[]> {
  const failed = new Map<string, number[]>();
  for (const { outcome, step } of attempts.filter(({ id }) => id === null)) {
    if (outcome === null || step === null || step === firstStep) continue;
    const reason = whyNotAppended(outcome);
    if (reason !== null && !failed.get(reason)?.includes(step)) pushTo(failed, reason, step);
  }
  return failed;
}

/** The other attempts that were appended, in log order. */
function appendedAttempts(attempts: readonly Write<Proposal>[], known: KnownAttempt): readonly AppendedAttempt[] {
  const isKnown = ({ index, term }: EntryId): boolean => index === known.id?.index && term === known.id.term;
  const appended = attempts.flatMap(({ id, outcome, step }) => {
    const proposedIn = outcome === null || step === known.firstStep ? null : step;
    return id === null || isKnown(id) ? [] : [{ id, proposedIn }];
  });
  return appended.sort((a, b) => a.id.index - b.id.index || a.id.term - b.id.term);
}

function formatPositions(attempts: readonly AppendedAttempt[]): string {
  const shown = attempts.slice(0, MAX_POSITIONS).map(({ id, proposedIn }) =>
    proposedIn === null ? position(id) : `${position(id)} (proposed in step ${proposedIn})`
  );
  if (attempts.length > shown.length) shown.push(`${attempts.length - shown.length} more`);
  return listInWords(shown);
}

/** The maximum number of other log positions listed. */
const MAX_POSITIONS = 5;

/** Why a proposal was never appended, as a clause; null if the recordings do not show it. */
export function whyNotAppended({ lost, refused, rejected }: ProposalOutcome): string | null {
  if (rejected !== null) return describeRejection(rejected);
  if (refused !== null) return `the input is refused: ${describeObjection(refused)}`;
  if (lost === null) return "it was ignored";
  if (lost.fate === "unknown") return null;
  if (lost.ignored !== undefined) return `node ${lost.to} ignored the message that forwarded it`;
  return lost.fate === "down" ? `node ${lost.to} was absent` : "the message that forwarded it never arrived";
}
