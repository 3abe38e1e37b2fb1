// Finds the retries of a client request: other proposals that carry the same request.
import type { Bytes, EntryId, Proposal } from "../../../core/entry.ts";
import { equalBytes } from "../../runtime/bytes.ts";
import { LeftOut } from "../recording/payload.ts";
import { MESSAGE_TYPES } from "../../runtime/wire/message_table.ts";
import { pushTo } from "../common/push_to.ts";
import type { Timeline } from "../timeline/timeline.ts";
import { describeObjection, describeRejection, position } from "../common/describe.ts";
import { kvRequestIn } from "./kv_data.ts";
import { formatSteps, type Narrator } from "../common/sentence.ts";
import { proposalAt, type ProposalHistory, type ProposalOutcome } from "../timeline/index/requests.ts";
import { capital, listInWords } from "../../runtime/words.ts";

/** The other attempts of a request. */
export interface Attempts {
  /** The request's session and sequence number or idempotency key; null if attempts are matched by their bytes. */
  readonly request: string | null;
  /** Whether the attempt being explained was appended to a log. */
  readonly isPlaced: boolean;
  /** Other log positions that hold the request, each with the step that proposed it, if recorded. */
  readonly places: readonly (EntryId & { readonly asked: number | null })[];
  /** The steps of attempts that were never appended, grouped by reason. */
  readonly failed: ReadonlyMap<string, readonly number[]>;
}

/** Finds the attempts of the request in `entry`, excluding the one proposed in step `first` or stored at `own`. */
export function otherAttempts(
  timeline: Timeline,
  entry: Proposal,
  { first, own }: { readonly first: number | null; readonly own: EntryId | null },
): Attempts {
  const search = new AttemptSearch(entry, own);
  if (!search.isPossible) return search;
  for (const run of search.request === null ? [] : timeline.runs) {
    const { log } = run.state;
    for (const one of log.slice(log.first, log.last.index)) search.found(one, one, null);
  }
  for (let number = 1; number <= timeline.length; number++) {
    const tag = timeline.columns.message[number - 1];
    if (tag === PROPOSE || (tag === FORWARDED && timeline.columns.cause[number - 1] === 0)) {
      if (number !== first) search.proposed(timeline, number);
    } else if (tag === APPEND && search.request !== null) {
      const { message } = timeline.step(number);
      if (message.type === "Append") { for (const one of message.entries) search.found(one, one, null); }
    }
  }
  return search;
}

export function narrateAttempts({ isPlaced, places, request, failed }: Attempts, narrator: Narrator): void {
  const what = request === null ? "The same bytes were" : `${capital(request)} was`;
  for (const [why, steps] of failed) {
    narrator.say(1, `${what} also proposed in ${formatSteps(steps)}, but never appended: ${why}.`, steps);
  }
  if (request === null || places.length === 0) return;
  const shown = places.slice(0, MAX_POSITIONS).map((place) => {
    return place.asked === null ? position(place) : `${position(place)} (proposed in step ${place.asked})`;
  });
  const more = places.length - shown.length;
  const where = `${capital(request)} is${isPlaced ? " also" : ""} at ${
    listInWords(more === 0 ? shown : [...shown, `${more} more`])
  }`;
  const once = isPlaced || places.length > 1
    ? ": only the first committed copy is applied, and the duplicates return its result"
    : "";
  narrator.say(1, `${where}${once}.`, places.map(({ asked }) => asked));
}

/** The maximum number of other log positions listed. */
const MAX_POSITIONS = 5;
const PROPOSE = MESSAGE_TYPES.code("Propose");
const FORWARDED = MESSAGE_TYPES.code("ForwardedPropose");
const APPEND = MESSAGE_TYPES.code("Append");

class AttemptSearch implements Attempts {
  readonly request: string | null;
  readonly failed = new Map<string, number[]>();
  readonly #found = new Map<string, EntryId & { readonly asked: number | null }>();
  readonly #data: Bytes;
  readonly #type: Proposal["type"];
  readonly #own: string;

  constructor({ data, type }: Proposal, own: EntryId | null) {
    this.#data = data;
    this.#type = type;
    this.#own = own === null ? "" : position(own);
    this.request = type === "normal" ? kvRequestIn(data) : null;
  }

  /** False for empty or unrecorded payloads, which cannot be compared. */
  get isPossible(): boolean {
    return this.#data.length > 0 && !(this.#data instanceof LeftOut);
  }

  get isPlaced(): boolean {
    return this.#own !== "";
  }

  get places(): Attempts["places"] {
    return [...this.#found.values()].sort((a, b) => a.index - b.index || a.term - b.term);
  }

  proposed(timeline: Timeline, number: number): void {
    const { message } = timeline.step(number);
    if (!("entries" in message) || !message.entries.some((one) => this.#isSame(one))) return;
    const history = proposalAt(timeline, number);
    if (history !== null) this.#ended(history, number);
  }

  found(entry: Proposal, { index, term }: EntryId, asked: number | null): void {
    const place = position({ index, term });
    if (place === this.#own || (this.#found.get(place)?.asked ?? null) !== null || !this.#isSame(entry)) return;
    this.#found.set(place, { index, term, asked });
  }

  #ended({ ends, entries }: ProposalHistory, number: number): void {
    for (const end of ends) {
      const { appended } = end;
      if (appended === null) this.#addFailure(whyNotAppended(end), number);
      else if (this.request !== null) {
        entries.forEach((entry, i) => this.found(entry, { index: appended.first + i, term: appended.term }, number));
      }
    }
  }

  #addFailure(why: string | null, number: number): void {
    if (why !== null) pushTo(this.failed, why, number);
  }

  #isSame({ data, type }: Proposal): boolean {
    if (type !== this.#type || data instanceof LeftOut) return false;
    return this.request === null ? equalBytes(data, this.#data) : kvRequestIn(data) === this.request;
  }
}

/** Why a proposal was never appended, as a clause; null if the recordings do not show it. */
export function whyNotAppended({ lost, refused, rejected }: ProposalOutcome): string | null {
  if (rejected !== null) return describeRejection(rejected);
  if (refused !== null) return `the input is refused: ${describeObjection(refused)}`;
  if (lost === null) return "it was ignored";
  if (lost.fate === "unknown") return null;
  if (lost.ignored !== undefined) return `node ${lost.to} ignored the message that forwarded it`;
  return lost.fate === "down" ? `node ${lost.to} was absent` : "the message that forwarded it never arrived";
}
