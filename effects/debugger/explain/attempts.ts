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
import { findWrites, type ProposalOutcome } from "../timeline/index/requests.ts";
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

interface OtherAttempts {
  /** The steps that proposed an attempt that was never appended, by the reason. */
  readonly failed: ReadonlyMap<string, readonly number[]>;
  /** In log order. */
  readonly appended: readonly AppendedAttempt[];
}

/** Reports the attempts of the request in `entry`, other than the `known` one. */
export function narrateAttempts(timeline: Timeline, entry: Proposal, known: KnownAttempt, narrator: Narrator): void {
  // Empty and unrecorded payloads cannot be compared.
  if (entry.data.length === 0 || entry.data instanceof LeftOut) return;
  const request = entry.type === "normal" ? kvRequestIn(entry.data) : null;
  const isSameRequest = ({ data, type }: Proposal): boolean => {
    if (type !== entry.type || data instanceof LeftOut) return false;
    return request === null ? equalBytes(data, entry.data) : kvRequestIn(data) === request;
  };
  const { appended, failed } = findOtherAttempts(timeline, isSameRequest, known);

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

function findOtherAttempts(
  timeline: Timeline,
  isSameRequest: (entry: Proposal) => boolean,
  known: KnownAttempt,
): OtherAttempts {
  const failed = new Map<string, number[]>();
  const appended: AppendedAttempt[] = [];
  for (const { id, outcome, step } of findWrites(timeline, (entry) => isSameRequest(entry) ? entry : null)) {
    const proposedIn = outcome === null || step === known.firstStep ? null : step;
    if (id !== null) {
      const isKnown = id.index === known.id?.index && id.term === known.id.term;
      if (!isKnown) appended.push({ id, proposedIn });
    } else if (outcome !== null && proposedIn !== null) {
      const reason = whyNotAppended(outcome);
      if (reason !== null && !failed.get(reason)?.includes(proposedIn)) pushTo(failed, reason, proposedIn);
    }
  }
  appended.sort((a, b) => a.id.index - b.id.index || a.id.term - b.id.term);
  return { failed, appended };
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
