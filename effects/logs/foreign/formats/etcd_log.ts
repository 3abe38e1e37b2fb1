// Reads what etcd-io/raft and its port raft-rs log by default: starts, campaigns, votes and leaders, but no appends.
//
// This file finds the node of each line, and reads starts, warnings and panics. `etcd_rules.ts` reads the other lines.
// etcd starts a line with the node's id in hexadecimal. raft-rs uses decimal ids, and appends the node as `raft_id`.
import type { NodeId } from "../../../../core/entry.ts";
import type { NodeStatus } from "../../events/log_event.ts";
import { violation } from "../../../checks/mod.ts";
import type { Reading } from "./fields.ts";
import { attribute, type Line, RULES } from "./etcd_rules.ts";

/** Every line that is read has one of these words. The test keeps unrelated lines cheap. */
const KEYWORDS =
  /became |newRaft|ote|leader|quorum|configuration|out of range|TimeoutNow|sync|tick missed|mismatch|removed|x509|tls: /;
/** The warnings of the server around the library. They do not name the node that logs them. */
const WARNINGS = [
  [/send out heartbeat on time|slow fdatasync|sync duration of|A tick missed to fire/, "slow"],
  [/cluster ID mismatch/i, "otherCluster"],
  [/^(?=.*(?:rafthttp|peer)).*(?:x509: |tls: )/, "badCertificate"],
  [/member has been permanently removed/, "removed"],
] as const;
const LOST_ENTRIES =
  /tocommit\((\d{1,15})\) is out of range \[lastIndex\((\d{1,15})\)|to_commit (\d{1,15}) is out of range \[last_index (\d{1,15})/;
/** A process with many groups may use the same ids in each. TiKV's ids are unique, so its `region_id` is not needed. */
const GROUP = /\br(\d{1,15})\/\d|\b(?:group|shard|partition)(?:[_-]?id)?"?(?:=|: ?| (?=\d+\]))"?(\w{1,40})/i;

export interface EtcdLogNames {
  readonly idOf: (name: string) => NodeId;
  readonly nameOf: (id: NodeId) => string;
  /** The name of the node with this hexadecimal id. */
  readonly fromHex: (text: string) => string;
}

/** A panic names no node. It is attributed to one of this many nodes that started last, if one has its last index. */
const MAX_STARTS_SEARCHED = 100;

/** Turns the lines of one file into events, which are called readings until they get a line and a time. */
export class EtcdLogReader {
  /** Whether a line had raft-rs's form. */
  isRaftRs = false;
  /** The role and term that each node reported last. */
  readonly roles = new Map<NodeId, NodeStatus>();
  readonly #names: EtcdLogNames;
  /** The last index and the line of each node's latest start. */
  readonly #starts = new Map<NodeId, { readonly index: number; readonly line: number }>();
  /** The nodes whose loss of entries has been reported since their latest start. */
  readonly #lost = new Set<NodeId>();
  /** The node of the latest line. A panic or a warning names none. */
  #latest: NodeId = 0;

  constructor(names: EtcdLogNames) {
    this.#names = names;
  }

  /** Returns null for an unrelated line. */
  read(text: string, number: number): readonly Reading[] | null {
    if (!KEYWORDS.test(text)) return null;
    const [, type] = WARNINGS.find(([pattern]) => pattern.test(text)) ?? [];
    if (type !== undefined) {
      return this.#latest === 0 ? null : [{ node: this.#latest, happened: { kind: "remark", remark: { type } } }];
    }

    const lost = LOST_ENTRIES.exec(text);
    if (lost !== null) {
      const [, etcdCommit, etcdLast, rustCommit, rustLast] = lost;
      const node = this.#identify(text, number, undefined)?.node;
      return this.#readLostEntries(node, number, etcdCommit ?? rustCommit, Number(etcdLast ?? rustLast));
    }

    const start = /\bnewRaft(?: ([\da-f]{1,16}) \[)?/.exec(text);
    const starting = start === null ? null : this.#identify(text, number, start[1]);
    if (starting !== null) return this.#readStart(starting);

    for (const [pattern, read] of RULES) {
      const match = pattern.exec(text);
      if (match === null) continue;
      const [, leadingId, ...groups] = match;
      const line = this.#identify(text, number, leadingId);
      if (line !== null) return read(line, groups);
    }
    return null;
  }

  /** Finds the node that has logged a line, by its `raft_id` or else by `leadingId`. Null if the line has neither. */
  #identify(text: string, number: number, leadingId: string | undefined): Line | null {
    const raftId = text.includes("raft_id") ? attribute(text, "raft_id") : undefined;
    const name = raftId ?? leadingId;
    if (name === undefined) return null;

    const [, range, namedGroup] = GROUP.exec(text) ?? [];
    const group = range ?? namedGroup;
    const prefix = group === undefined ? "" : `${group}/`;
    const idOf = (id: string): NodeId => this.#names.idOf(prefix + (raftId ? id : this.#names.fromHex(id)));
    this.isRaftRs ||= raftId !== undefined;
    this.#latest = idOf(name);
    return { text, number, node: this.#latest, idOf, roles: this.roles };
  }

  #readStart({ node, number, text }: Line): readonly Reading[] | null {
    const [term, commit, index, lastTerm] = ["term", "commit", "last ?index", "last ?term"].map((name) =>
      Number(attribute(text, name))
    );
    if (Number.isNaN(term)) return null;
    // Deleting it first moves the node to the end of the map.
    this.#starts.delete(node);
    this.#starts.set(node, { index, line: number });
    this.#lost.delete(node);
    const log = Number.isNaN(commit + index + lastTerm) ? {} : { commit, last: { index, term: lastTerm } };
    return [{ node, happened: { kind: "status", status: { isStart: true, term, ...log } } }];
  }

  /** A heartbeat's commit index is at most the index that its receiver acknowledged, so this panic proves a loss. */
  #readLostEntries(named: NodeId | undefined, line: number, commit: string, last: number): readonly Reading[] {
    const [started] = [...this.#starts].slice(-MAX_STARTS_SEARCHED).findLast(([, { index }]) => index === last) ?? [];
    const node = named ?? started ?? (this.#latest || this.#names.idOf("(unnamed)"));
    if (this.#lost.has(node)) return [];
    this.#lost.add(node);
    const facts = { kind: "loss-reported", node, acked: commit, lastIndex: last } as const;
    const start = { line: this.#starts.get(node)?.line ?? 0, note: "the node starts" };
    return [
      { node, happened: { kind: "remark", remark: { type: "lostEntries" } } },
      { node, happened: { kind: "violation", violation: violation(line, facts, [start]) } },
    ];
  }
}
