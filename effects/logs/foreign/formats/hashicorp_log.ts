// Reads what hashicorp/raft logs by default, as in Consul, Nomad and Vault, in text or JSON.
//
// Only the lines about a new role name their node, by its address. Any other line belongs to the node that the same
// source named last. A source is a logger, together with the host or container in front of the line.
import type { NodeId } from "../../../../core/entry.ts";
import type { NodeNames, RefusalReason, Remark } from "../../events/log_event.ts";
import type { Reading } from "./fields.ts";
import { TIMESTAMP } from "./timestamp.ts";

/** Releases before 1.2 capitalize the messages and put the values into them. */
const MESSAGE = new RegExp(
  [
    "(?:Node at \\S{1,255} \\[\\w+\\] )?entering (?<role>follower|candidate|leader) state",
    "(?<start>initial configuration)",
    "(?<self>voting for self)",
    "(?<granted>(?:pre-)?vote granted)",
    "(?<won>election won)",
    "(?<quorum>failed to contact quorum)",
    "(?<excluded>(?:heartbeat timeout reached, )?not part of (?:a )?stable configuration)",
    "(?<rejected>appendEntries (?:to .{1,600}? )?rejected, sending older logs)",
    "(?<unsent>failed to send snapshot to)",
    "(?<failed>failed to (?:make requestVote RPC|appendEntries to|heartbeat to))",
    "(?<resumed>pipelining replication)",
    "rejecting (?:pre-)?vote (?:request )?(?:from \\S{1,255} )?since (?<refusal>we have|our last|node is not)",
  ].join("|"),
  "i",
);
/** Other programs also say "vote granted", but not after a log level in this form. Syslog has the program instead. */
const LOGGER = /\[(?:TRACE|DEBUG|INFO|WARN|ERR(?:OR)?)\]|"@level"|\b(?:consul|nomad|vault)\[\d+\]: +[\w.]{0,40}raft: /;
const SERVER =
  /\{(?:Voter|Nonvoter|Staging) (\S{1,255}) ([^\s}]{1,255})\}|ID"?:"?([^\s"]{1,255})"?[ ,]"?Address"?:"?([^\s"}]{1,255})/g;
const PEER = /\b(?:peer|from|candidate)(?:"?[=:]"?| (?=[^=]{1,255}$))([^\s",]{1,255})| to ([^\s",]{1,255}): /;
const TERM = /(?<![-\w])term(?:"?[=:]| )(\d{1,15})\b/;

/** The host or container at the start of a line without its time, as journald, Docker Compose and kubectl print it. */
const HOST = /^[\s>]{0,20}(?:\[(pod\/[^\s\]]{1,255})\]|([A-Za-z][\w.-]{0,254})(?= ))/;

const REFUSALS: Readonly<Record<string, RefusalReason>> = {
  "we have": "leader",
  "our last": "log",
  "node is not": "membership",
};

/** The groups of `MESSAGE` that report on replication to a peer. */
const PEER_REMARKS = [
  ["failed", "unreachable"],
  ["resumed", "reachable"],
  ["rejected", "rejectedAppend"],
  ["unsent", "failedSnapshot"],
] as const;

interface Source {
  /** What to call its node until a line names it. */
  readonly label: string;
  /** Its node under that label, or 0. The next role line has the real name. */
  unnamed: NodeId;
  /** The node that the source named last. */
  node: NodeId;
  /** Whether it has named several nodes, so that `node` is only a guess. */
  isShared: boolean;
  /** The term of each of its current candidates. */
  readonly candidates: Map<NodeId, number>;
  /** The voters of a node that has started but not yet named itself. */
  starting: readonly NodeId[] | null;
}

export class HashicorpLogReader {
  readonly #names: NodeNames;
  readonly #idOf: (name: string) => NodeId;
  readonly #sources = new Map<string, Source>();
  /** The node of each server id. */
  readonly #servers = new Map<string, NodeId>();

  constructor(names: NodeNames) {
    this.#names = names;
    this.#idOf = names.idOf;
  }

  /** Returns null for an unrelated line. */
  read(text: string): readonly Reading[] | null {
    const match = MESSAGE.exec(text);
    if (match?.groups === undefined || !LOGGER.test(text)) return null;
    const { excluded, granted, quorum, refusal, role, self, start, won } = match.groups;
    const source = this.#sourceOf(text, match.index);
    const rest = text.slice(match.index);
    const servers = Array.from(rest.matchAll(SERVER), ([, a, b, id = a, address = b]) => {
      this.#servers.set(id, this.#idOf(address));
      return this.#idOf(address);
    });
    const term = Number(TERM.exec(rest)?.[1] ?? 0);
    if (role !== undefined) return this.#readRole(source, role.toLowerCase(), text, term);
    if (start !== undefined) {
      source.starting = /Nonvoter|Staging/.test(rest) ? [] : servers;
      return [];
    }
    const [, labelled, inSentence] = PEER.exec(rest) ?? [];
    const name = labelled ?? inSentence;
    const peer = (): NodeId => servers[0] ?? this.#servers.get(name) ?? this.#idOf(name);
    const hasPeer = servers.length > 0 || name !== undefined;
    const remark = (remark: Remark): readonly Reading[] => {
      return [{ node: this.#nodeOf(source), happened: { kind: "remark", remark } }];
    };
    if (excluded !== undefined) return remark({ type: "notVoter" });
    if (quorum !== undefined) return remark({ type: "lostQuorum" });
    if (refusal !== undefined && hasPeer) {
      return remark({ type: "refusedVote", peer: peer(), why: REFUSALS[refusal.toLowerCase()] });
    }
    const [, reported] = PEER_REMARKS.find(([group]) => match.groups?.[group] !== undefined) ?? [];
    if (reported !== undefined && hasPeer) return remark({ type: reported, peer: peer() });
    // The remaining lines can prove a violation, so they are used only if their node is certain.
    const candidates = [...source.candidates].filter(([, own]) => own === term);
    if (candidates.length !== 1 || term === 0) return [];
    const [[node]] = candidates;
    if (won !== undefined && !source.isShared) {
      return [{ node, happened: { kind: "status", status: { role: "leader", term } } }];
    }
    const id = self === undefined ? undefined : /\bid"?[=:]"?([^\s",]{1,255})/.exec(rest)?.[1];
    if (id !== undefined) this.#servers.set(id, node);
    if (granted === undefined || !hasPeer) return [];
    const isPreVote = /^pre/i.test(granted);
    if (peer() === node) return isPreVote ? [] : [{ node, happened: { kind: "status", status: { term, vote: node } } }];
    const type = isPreVote ? "RequestPreVoteResponse" : "RequestVoteResponse";
    return [{ node, happened: { kind: "message", message: { type, from: peer(), to: node, term, granted: true } } }];
  }

  #readRole(source: Source, role: string, text: string, term: number): readonly Reading[] {
    const address = /Node at (\S{1,255}) \[/.exec(text)?.[1];
    if (source.unnamed !== 0 && address !== undefined) this.#names.rename(source.unnamed, address);
    source.unnamed = 0;
    const node = address === undefined ? this.#nodeOf(source) : this.#idOf(address);
    source.isShared ||= source.node !== 0 && source.node !== node;
    source.node = node;
    const wonTerm = source.candidates.get(node) ?? 0;
    source.candidates.delete(node);
    if (role === "candidate") {
      if (address !== undefined && source.candidates.size < 100) source.candidates.set(node, term);
      // The line also announces a pre-vote, so the node may never enter that term.
      return [{ node, happened: { kind: "status", status: term === 0 ? { role } : { role, soughtTerm: term } } }];
    }
    if (role === "leader") {
      return [{ node, happened: { kind: "status", status: wonTerm === 0 ? { role } : { role, term: wonTerm } } }];
    }
    const voters = source.starting;
    source.starting = null;
    const started = voters === null ? {} : { isStart: true as const, ...voters.length > 0 && { voters } };
    const leader = /\bleader(?:-address)?(?:"?[=:] ?"?)([^\s",)]{1,255})/i.exec(text)?.[1];
    const follows = leader === undefined || leader.includes("=") ? {} : { leader: this.#idOf(leader) };
    return [{ node, happened: { kind: "status", status: { role: "follower", ...started, ...follows } } }];
  }

  #nodeOf(source: Source): NodeId {
    if (source.node) return source.node;
    source.unnamed = this.#idOf(source.label);
    return source.unnamed;
  }

  #sourceOf(text: string, end: number): Source {
    const json = text.indexOf('{"@');
    const prefix = json < 0 ? text.slice(0, end) : text.slice(0, json) + /"@module":"[^"]*"/.exec(text)?.[0];
    // Log levels, process ids and positions in the source code vary between the lines of one node.
    const untimed = prefix.replace(TIMESTAMP, "");
    const key = untimed.replace(/\[\w*\]|\w{1,40}\.go:\d+|\s/g, "");
    const [, pod, host] = HOST.exec(untimed) ?? [];
    // The Z of a time in UTC is not part of the timestamp's pattern.
    const label = pod ?? (host === undefined || host === "Z" ? "(unnamed)" : host);
    const source = this.#sources.get(key) ??
      { label, unnamed: 0, node: 0, isShared: false, candidates: new Map(), starting: null };
    this.#sources.set(key, source);
    return source;
  }
}
