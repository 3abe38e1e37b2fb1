// Reads what hashicorp/raft logs by default, as in Consul, Nomad and Vault, in text or JSON. The lines show roles,
// votes and failures to reach a peer, but no entries. Most lines do not name their node, so `hashicorp_sources.ts`
// attributes them by their source, which is the logger and the host.
import type { NodeId } from "../../../../core/entry.ts";
import type { NodeNames, NodeStatus, RefusalReason, Remark } from "../../events/log_event.ts";
import type { Reading } from "./fields.ts";
import { type Source, Sources } from "./hashicorp_sources.ts";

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

/** Bounds the memory of a source that many nodes share. */
const MAX_CANDIDATES = 100;

/** A line that matches `MESSAGE`. */
interface MessageLine {
  readonly groups: Readonly<Record<string, string>>;
  /** The text from the start of the message. */
  readonly rest: string;
  readonly servers: readonly NodeId[];
  /** 0 if the line has none. */
  readonly term: number;
}

export class HashicorpLogReader {
  readonly #idOf: (name: string) => NodeId;
  readonly #sources: Sources;
  /** The node of each server id. */
  readonly #servers = new Map<string, NodeId>();

  constructor(names: NodeNames) {
    this.#sources = new Sources(names);
    this.#idOf = names.idOf;
  }

  /** Returns null for an unrelated line. */
  read(text: string): readonly Reading[] | null {
    const match = MESSAGE.exec(text);
    if (match?.groups === undefined || !LOGGER.test(text)) return null;
    const { groups } = match;
    const source = this.#sources.of(text, match.index);
    const rest = text.slice(match.index);
    const servers = this.#learnServers(rest);
    const term = Number(TERM.exec(rest)?.[1] ?? 0);

    if (groups.role !== undefined) return this.#readRole(source, groups.role.toLowerCase(), text, term);
    if (groups.start !== undefined) {
      source.starting = /Nonvoter|Staging/.test(rest) ? [] : servers;
      return [];
    }
    const line = { groups, rest, servers, term };
    const remark = this.#remarkOf(line);
    if (remark === null) return this.#readElection(source, line);
    return [{ node: source.node(), happened: { kind: "remark", remark } }];
  }

  /** Returns the servers that a line lists, and remembers the address of each id. */
  #learnServers(text: string): readonly NodeId[] {
    return Array.from(text.matchAll(SERVER), ([, oldId, oldAddress, id = oldId, address = oldAddress]) => {
      const node = this.#idOf(address);
      this.#servers.set(id, node);
      return node;
    });
  }

  /** The other node that a line mentions. This adds an unknown name to the log's nodes, so call it only if needed. */
  #peerOf({ rest, servers }: MessageLine): NodeId | null {
    if (servers.length > 0) return servers[0];
    const [, labelled, inSentence] = PEER.exec(rest) ?? [];
    const name = labelled ?? inSentence;
    return name === undefined ? null : this.#servers.get(name) ?? this.#idOf(name);
  }

  #remarkOf(line: MessageLine): Remark | null {
    const { excluded, quorum, refusal } = line.groups;
    if (excluded !== undefined) return { type: "notVoter" };
    if (quorum !== undefined) return { type: "lostQuorum" };
    if (refusal !== undefined) {
      const peer = this.#peerOf(line);
      return peer === null ? null : { type: "refusedVote", peer, why: REFUSALS[refusal.toLowerCase()] };
    }
    const [, type] = PEER_REMARKS.find(([group]) => line.groups[group] !== undefined) ?? [];
    if (type === undefined) return null;
    const peer = this.#peerOf(line);
    return peer === null ? null : { type, peer };
  }

  /** Votes and victories can prove a violation, so they are used only if their node is certain. */
  #readElection(source: Source, line: MessageLine): readonly Reading[] {
    const { groups: { granted, self, won }, rest, term } = line;
    const candidates = [...source.candidates.keys()].filter((node) => source.candidates.get(node) === term);
    if (candidates.length !== 1 || term === 0) return [];
    const [node] = candidates;
    if (won !== undefined && !source.isShared) return [statusOf(node, { role: "leader", term })];

    const ownId = self === undefined ? undefined : /\bid"?[=:]"?([^\s",]{1,255})/.exec(rest)?.[1];
    if (ownId !== undefined) this.#servers.set(ownId, node);

    const voter = granted === undefined ? null : this.#peerOf(line);
    if (voter === null) return [];
    const isPreVote = /^pre/i.test(granted);
    if (voter === node) return isPreVote ? [] : [statusOf(node, { term, vote: node })];
    const type = isPreVote ? "RequestPreVoteResponse" : "RequestVoteResponse";
    return [{ node, happened: { kind: "message", message: { type, from: voter, to: node, term, granted: true } } }];
  }

  #readRole(source: Source, role: string, text: string, term: number): readonly Reading[] {
    const address = /Node at (\S{1,255}) \[/.exec(text)?.[1];
    const node = source.identify(address);
    const soughtTerm = source.candidates.get(node) ?? 0;
    source.candidates.delete(node);

    if (role === "follower") return [statusOf(node, this.#followerStatus(source, text))];
    if (role === "leader") return [statusOf(node, soughtTerm === 0 ? { role } : { role, term: soughtTerm })];
    if (address !== undefined && source.candidates.size < MAX_CANDIDATES) source.candidates.set(node, term);
    // The line also announces a pre-vote, so the node may never enter that term.
    return [statusOf(node, term === 0 ? { role: "candidate" } : { role: "candidate", soughtTerm: term })];
  }

  /** A node that has just started names itself for the first time in its follower line. */
  #followerStatus(source: Source, text: string): NodeStatus {
    let status: NodeStatus = { role: "follower" };
    const voters = source.starting;
    source.starting = null;
    if (voters !== null) status = { ...status, isStart: true };
    if (voters !== null && voters.length > 0) status = { ...status, voters };

    const leader = /\bleader(?:-address)?(?:"?[=:] ?"?)([^\s",)]{1,255})/i.exec(text)?.[1];
    // If the leader is empty, the pattern matches the next field instead.
    return leader === undefined || leader.includes("=") ? status : { ...status, leader: this.#idOf(leader) };
  }
}

function statusOf(node: NodeId, status: NodeStatus): Reading {
  return { node, happened: { kind: "status", status } };
}
