// Supplies the voters for the safety rules about majorities, such as "a leader needs the votes of a majority".
//
// Messages do not say who the voters are. They come from the first of these sources that the log has: the program's
// `raftfold: voters` lines (`StatedVoters`), the header and the reducer's configurations in a native log, or the nodes
// that the messages mention (`AssumedVoters`). If the membership changes in a way that none of them follows, the rules
// are turned off from that line on. A violation that rests on assumed voters says so.
import type { NodeId } from "../../../core/entry.ts";
import type { Node } from "../../../core/node.ts";
import {
  type Claim,
  describeViolation,
  type FoundViolation,
  type Gap,
  MAJORITY_RULES,
  type Survey,
  type VoterSet,
} from "../../checks/mod.ts";
import { nodesInWords } from "../../base/words.ts";
import type { Events, Hint, LogEvent } from "../events/log_event.ts";
import { AssumedVoters, outsidersIn } from "./voters.ts";
import { StatedVoters } from "./stated_voters.ts";

export interface MajorityOptions {
  /** The voters in the header of a native log. */
  readonly header: readonly NodeId[] | undefined;
  /** Whether the reducer gets every input, so that its configurations are the real ones. */
  readonly isRecorded: boolean;
  /** Whether the order of the events was reconstructed from the logs of single nodes. */
  readonly isReordered: boolean;
  /** Whether a test may call handlers in the name of a leader that does not exist. */
  readonly allowsOutsiders: boolean;
}

export class Majorities {
  /** Why the rules are off for the log or for its rest, if they are. */
  readonly gap: Gap | null;
  /** The voters that count unless the log states others. */
  readonly voters: readonly NodeId[];
  /** The voters at the end of the log. Null if they may have changed without a statement. */
  readonly lastVoters: readonly NodeId[] | null;
  readonly #source: StatedVoters | AssumedVoters | null;
  /** In a native log, every set of voters that a reducer has had so far. */
  readonly #reduced = new Map<string, VoterSet>();
  /** The leaders that a test has made up, which need no majority. */
  readonly #outsiders: ReadonlySet<NodeId>;
  /** The term whose leader took office without an election. */
  readonly #appointedTerm: number;
  /** The line of the membership change at which the rules are turned off. */
  readonly #endLine: number | null;
  #isOff: boolean;

  constructor(events: Events, survey: Survey, options: MajorityOptions) {
    const { allowsOutsiders, header, isReordered, isRecorded } = options;
    const { appointedTerm, membershipChangeLine: changeLine } = survey;
    const lastStatement = events.findLast(({ happened }) => happened.kind === "voters");
    const lastStated = lastStatement?.happened.kind === "voters" ? lastStatement.happened.voters : undefined;
    const stated = lastStatement === undefined ? null : new StatedVoters(events, { isOrdered: !isReordered });
    const needsAssumption = stated === null && header === undefined;
    const assumed = needsAssumption ? new AssumedVoters(events, appointedTerm, changeLine) : null;

    this.#source = stated ?? assumed;
    this.#appointedTerm = appointedTerm;
    this.#outsiders = allowsOutsiders ? outsidersIn(events) : new Set();
    this.voters = lastStated ?? assumed?.voters ?? header ?? [];
    this.lastVoters = lastStated ?? (assumed?.hasChanges ? null : [...survey.nodes].sort((a, b) => a - b));

    // The reducer follows every change in a recorded log.
    this.gap = isRecorded ? null : membershipGapOf(survey, stated, lastStatement?.line ?? 0);
    this.#isOff = this.gap?.kind === "earlierMembership";
    this.#endLine = this.gap?.kind === "membershipChange" ? changeLine : null;
  }

  /** The sets of voters of which one must give the leader a majority. Empty if the rules do not apply to this claim. */
  readonly votersFor = (claim: Claim): readonly VoterSet[] => {
    const isAppointed = claim.kind === "election" && claim.term === this.#appointedTerm;
    if (this.#isOff || isAppointed || this.#outsiders.has(claim.leader)) return [];
    if (this.#source instanceof StatedVoters) return this.#source.setsFor(claim);
    return [...this.#reduced.values(), { voters: this.voters }];
  };

  /** Like {@linkcode votersFor}, but with the fewest voters that fit the log. */
  readonly fewestVotersFor = (claim: Claim): readonly VoterSet[] =>
    this.#source instanceof AssumedVoters ? [this.#source.fewestFor(claim)] : this.votersFor(claim);

  beforeEvent({ line }: LogEvent): void {
    this.#isOff ||= line === this.#endLine;
  }

  afterEvent(event: LogEvent): void {
    this.#source?.take(event);
  }

  addConfiguration({ voters }: Node["configuration"]): void {
    if (voters.length > 0) this.#reduced.set(voters.join(), { voters });
  }

  /** Adds the assumed voters to a violation that depends on them. */
  withAssumption<V extends FoundViolation>(found: V): V & { readonly assumption?: string } {
    const isAssumed = this.#source instanceof AssumedVoters && MAJORITY_RULES.includes(found.rule);
    return isAssumed ? { ...found, assumption: this.#assumption } : found;
  }

  /** The hint that replaces a violation which fewer voters would explain. */
  hintFor({ evidence, facts, line }: FoundViolation): Hint {
    const changeLine = this.#source instanceof AssumedVoters ? this.#source.changeLine : line;
    return {
      kind: "assumed-voters",
      message: `unless the membership changed, ${describeViolation(facts)}`,
      evidence: [
        ...evidence,
        { line, note: "this needs a majority" },
        { line: changeLine, note: "this suggests a membership change" },
      ].sort((a, b) => a.line - b.line),
      cause: `With fewer voters at that time, the run may be correct. ${this.#assumption}`,
    };
  }

  get #assumption(): string {
    const ids = this.voters.join(" ");
    return `This assumes that the voters are ${nodesInWords(this.voters)}. To state them, print a line such as ` +
      `\`raftfold: voters ${ids}\` with the voters of that moment, at the start and after each change.`;
  }
}

/** Why the voters are unknown, in a log whose program must state them after a change. Null if they are known. */
function membershipGapOf(survey: Survey, stated: StatedVoters | null, lastStatementLine: number): Gap | null {
  if (stated === null && !survey.isBootstrapped) return { kind: "earlierMembership" };
  const line = survey.membershipChangeLine;
  if (line === null) return null;
  const statesChanges = (stated?.size ?? 0) >= 2 || lastStatementLine >= line;
  return statesChanges ? null : { kind: "membershipChange", line };
}
