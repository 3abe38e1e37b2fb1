// The type of a row in the tables of hints, and the helpers and causes that several tables share.
//
// A finder reports a kind of hint and its facts. The row of that kind words them, and lists the causes that could have
// produced them. Each cause has a condition, which says whether the facts prove, allow or refute it.
//
// An optional fact may be unknown. A condition that needs evidence tests it for being true, and a condition that the
// fact could only refute tests it for not being false.
import type { NodeId } from "../../../../../core/entry.ts";
import { listInWords } from "../../../../base/words.ts";
import { type BugId, type Cause, possibleIf, provenIf } from "../../../../checks/mod.ts";
import type { LogGroup } from "../../../events/log_event.ts";
import { type Bug, possible } from "../bugs.ts";
import type { HintFacts, HintKind, WrongRefusal, WrongRejection } from "../hint_facts.ts";

/** Where the facts come from. The advice for operators applies only to real networks and disks. */
export interface Setting {
  /** Whether the nodes ran in a test or under `fuzz`. */
  readonly isSimulated: boolean;
  /** Whether the log has every message that arrived, and every crash. */
  readonly isDriven: boolean;
  /** Whether the lost messages are known too, as they are only while `fuzz` runs. */
  readonly hasAllSends: boolean;
}

export type Names = Pick<LogGroup, "nameOf">;

/** The facts, with a phrase such as `node a` or `leader a` in place of each node's id. */
export type Named<Facts> = {
  readonly [Field in keyof Facts]: Field extends typeof ROLES[number] ? string : Facts[Field];
};

/** The names of the facts that hold a node's id. */
export const ROLES = ["node", "leader", "voter", "candidate"] as const;

type Causes<Facts> = readonly Cause<Facts & Setting>[];

interface Row<Facts> {
  /** The released name, if it is not the kind. In one case `replay` and `fuzz` have released different names. */
  readonly name?: string | ((facts: Facts & Setting) => string);
  /** Present if the hint shows one wrong answer or request. That may be the cause of other findings. */
  readonly handler?: Handler;
  /** What the log shows, as a clause without line numbers. */
  readonly says: (facts: Named<Facts>, names: Names) => string;
  readonly causes: Causes<Facts>;
}

/** How a hint about a handler relates to other findings, which decides the one that a report puts first. */
export interface Handler {
  /** Whether the mistake may be long past when the cluster stalls, so that it overrules the stall's own causes. */
  readonly isRoot?: true;
  /** The causes of a violation that describe the same bug. A hint with the name of another row uses that row's. */
  readonly explains?: readonly BugId[];
}

/** A cause in the deployment, and not in the Raft code, that is proven if `holds`, because the log itself states it. */
export function stated<Facts>(id: string, text: string, holds: (facts: Facts) => boolean = () => true): Cause<Facts> {
  return { id, text, when: (facts) => provenIf(holds(facts)) };
}

/** A cause in the deployment, and not in the Raft code, that is possible if `holds`. */
export function allowed<Facts>(id: string, text: string, holds: (facts: Facts) => boolean = () => true): Cause<Facts> {
  return { id, text, when: (facts) => possibleIf(holds(facts)) };
}

/** A bug that is proven if `holds`, but only under `fuzz`. A log may lack the message that would refute it. */
export function proven<Facts extends Setting>(
  bug: Bug,
  holds: (facts: Facts) => boolean | undefined = () => true,
): Cause<Facts> {
  return {
    ...possible(bug),
    when: (facts) => {
      if (holds(facts)) return facts.hasAllSends ? "proven" : "possible";
      return "refuted";
    },
  };
}

export function onlyIf<Facts>(holds: (facts: Facts) => boolean, cause: NoInfer<Cause<Facts>>): Cause<Facts> {
  return { ...cause, when: (facts) => holds(facts) ? cause.when(facts) : "refuted" };
}

const isReal = ({ isSimulated }: Setting): boolean => !isSimulated;
export const isSimulated = ({ isSimulated }: Setting): boolean => isSimulated;

export const NO_QUORUM: Causes<unknown> = [
  allowed(
    "peers-unreachable",
    "The other nodes are down, or this node is cut off from them. Check their processes, peer addresses, firewalls and certificates.",
    isReal,
  ),
  allowed("peers-disconnected", "The test has disconnected or stopped a majority of the voters.", isSimulated),
  allowed(
    "calls-block-each-other",
    "If the test has connected them, one RPC delays the others: a lock is held during it, or requests are sent one after the other.",
    isSimulated,
  ),
];

export const ONE_WAY_LINK = allowed<unknown>("one-way-link", "The link drops the messages in one direction.");

export const DISK_LOST: Cause<Setting> = allowed(
  "disk-lost",
  "The data directory was wiped or replaced, or writes were not fsynced. Raft cannot repair such a member under its " +
    "old id: it must be removed from the cluster and added again as a new member.",
  isReal,
);

export const mayHaveRestarted = ({ mayHaveRestarted }: { readonly mayHaveRestarted: boolean }): boolean =>
  mayHaveRestarted;
export const LOST_BY_COMPACTION = possible<WrongRejection>(
  "compaction-drops-entries",
  ({ hasCompacted }) => hasCompacted,
);

export type Rows = { readonly [Kind in HintKind]: Row<HintFacts<Kind>> };

/** `node a`, `nodes a and b`, with the names that the log uses. */
export function nodesIn({ nameOf }: Names, ...ids: readonly NodeId[]): string {
  return `${ids.length === 1 ? "node" : "nodes"} ${listInWords(ids.map(nameOf))}`;
}

export function describeWrongRejection({ node, prev }: Named<WrongRejection>): string {
  return prev === 0
    ? `${node} rejects an append that starts at the beginning of the log`
    : `${node} rejects an append after index ${prev}, although it has acknowledged that index in the same term`;
}

export function describeWrongRefusal({ candidate, term, voter }: Named<WrongRefusal>): string {
  return `${voter} refuses ${candidate} in term ${term}, ` +
    "although it has not voted in that term and its log is not newer, as in the terms before";
}
