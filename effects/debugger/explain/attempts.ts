// Finds the retries of a client request: other proposals that carry the same request.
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

/** Reports the attempts of the request in `entry`, other than the one proposed in step `first` or stored at `own`. */
export function narrateAttempts(
  timeline: Timeline,
  entry: Proposal,
  { first, own }: { readonly first: number; readonly own: EntryId | null },
  narrator: Narrator,
): void {
  // Empty and unrecorded payloads cannot be compared.
  if (entry.data.length === 0 || entry.data instanceof LeftOut) return;
  const request = entry.type === "normal" ? kvRequestIn(entry.data) : null;
  const isSame = ({ data, type }: Proposal): boolean =>
    type === entry.type && !(data instanceof LeftOut) &&
    (request === null ? equalBytes(data, entry.data) : kvRequestIn(data) === request);
  const failed = new Map<string, number[]>();
  const places: (EntryId & { readonly asked: number | null })[] = [];
  for (const { id, outcome, step } of findWrites(timeline, (other) => isSame(other) || null)) {
    const asked = outcome === null || step === first ? null : step;
    const why = id === null && outcome !== null ? whyNotAppended(outcome) : null;
    if (why !== null && asked !== null && !failed.get(why)?.includes(asked)) pushTo(failed, why, asked);
    if (id !== null && (id.index !== own?.index || id.term !== own.term)) places.push({ ...id, asked });
  }
  const what = request === null ? "The same bytes were" : `${capital(request)} was`;
  for (const [why, steps] of failed) {
    narrator.say(1, `${what} also proposed in ${formatSteps(steps)}, but never appended: ${why}.`, steps);
  }
  if (request === null || places.length === 0) return;
  places.sort((a, b) => a.index - b.index || a.term - b.term);
  const shown = places.slice(0, MAX_POSITIONS).map((place) => {
    return place.asked === null ? position(place) : `${position(place)} (proposed in step ${place.asked})`;
  });
  if (places.length > shown.length) shown.push(`${places.length - shown.length} more`);
  const where = `${capital(request)} is${own === null ? "" : " also"} at ${listInWords(shown)}`;
  const once = own !== null || places.length > 1
    ? ": only the first committed copy is applied, and the duplicates return its result"
    : "";
  narrator.say(1, `${where}${once}.`, places.map(({ asked }) => asked));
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
