/**
 * Compares a step's effects with the recorded messages, reads, error and configuration.
 *
 * @module
 */
import * as O from "fp-ts/lib/Option.js";
import type { Fault, Message, Node, Outbox, PeerMessage, Persist, Refused, Rejected } from "../../../core/mod.ts";
import { toBase64 } from "../../runtime/bytes.ts";
import type { Differences } from "./difference.ts";
import { comparePersist } from "./compare_persist.ts";
import { sameConfiguration, toRecordedConfig } from "./entries.ts";
import { withoutForeignFields } from "./foreign_fields.ts";
import { describeMessage, matchesMessage } from "./compare_message.ts";
import type { RecordedRead, TransitionLine } from "./recorded.ts";
import type { RecordedMessage } from "./recorded_message.ts";
import type { RecordedDelta } from "./recorded_state.ts";
import type { RunCache } from "./run_cache.ts";

/** The outbox's `Refused` or `Fault` effect, if any. */
export function findRefusal(outbox: Outbox): Refused | Fault | undefined {
  for (let i = 0; i < outbox.length; i++) {
    const effect = outbox[i];
    if (effect.type === "Refused" || effect.type === "Fault") return effect;
  }
  return undefined;
}

/** Where etcd panicked, the reducer must refuse the input and leave the node unchanged. */
export function comparePanic(
  text: string,
  before: Node,
  after: Node,
  outbox: Outbox,
  found: Differences,
): void {
  if (findRefusal(outbox) === undefined) return found.add("panic", text, "accepted");
  if (after !== before) found.add("panic: the node", "unchanged", "another node");
  if (outbox.length > 1) found.add("panic: the outbox", "nothing but the refusal", outbox.map(({ type }) => type));
}

/** Adds each difference between the outbox and the recorded outputs to `found`. */
export function compareOutbox(
  line: TransitionLine,
  inputs: readonly Message[],
  after: Node,
  outbox: Outbox,
  cache: RunCache,
  found: Differences,
): void {
  const { send = NO_MESSAGES, after: later = NO_MESSAGES, reads = NO_READS } = line;
  const input = inputs[inputs.length - 1];
  let sent = 0;
  let held = 0;
  let read = 0;
  let err = false;
  let persist: Persist | undefined;
  for (let i = 0; i < outbox.length; i++) {
    const effect = outbox[i];
    switch (effect.type) {
      case "Send":
        if (effect.message.type === "RequestVote") {
          found.add("send: RequestVote", "a Persist that it waits for", "none");
        }
        compareMessage("send", sent, send, effect.message, cache, found);
        sent++;
        break;
      case "Persist":
        if (persist !== undefined && inputs.length === 1) found.add("Persist", "one", "two");
        persist = effect;
        for (let k = 0; k < effect.then.length; k++) {
          const message = effect.then[k];
          if (message.type === "Persisted") continue; // etcd's equivalent appears only in ready lines
          if (message.type === "RequestVote") { // etcd sends it without waiting for the write
            compareMessage("send", sent, send, message, cache, found);
            sent++;
          } else {
            compareMessage("after", held, later, message, cache, found);
            held++;
          }
        }
        break;
      case "ReadReady":
        compareRead(read, reads, effect.index, cache.contextOf(effect.ticket), found);
        read++;
        break;
      case "ForwardedReadReady":
        compareRead(read, reads, effect.index, toBase64(effect.context), found);
        read++;
        break;
      case "Rejected":
        err ||= isDropped(effect, input);
        break;
      case "Apply": // compared at ready lines
      case "RestoreSnapshot":
      case "SnapshotWanted": // the rest have no etcd equivalent
      case "Appended":
      case "RoleChanged":
      case "Refused":
      case "Fault":
        break;
    }
  }
  for (let i = sent; i < send.length; i++) found.add(`send[${i}]`, send[i], "nothing");
  for (let i = held; i < later.length; i++) found.add(`after[${i}]`, later[i], "nothing");
  for (let i = read; i < reads.length; i++) found.add(`reads[${i}]`, reads[i], "nothing");
  if (inputs.length === 1) comparePersist(line.set ?? NO_CHANGE, persist, after, found);
  const wanted = err ? PROPOSAL_DROPPED : undefined;
  if (line.err !== wanted) found.add("err", line.err ?? "none", wanted ?? "none");
}

/** Compares the configuration that etcd returned from applying a change. */
export function compareConfState(line: TransitionLine, after: Node, found: Differences): void {
  const { confState } = line;
  if (!("conf" in line)) {
    if (confState !== undefined) found.add("confState", confState, "nothing");
  } else if (confState === undefined || !sameConfiguration(after.configuration, confState)) {
    found.add("confState", confState ?? "nothing", toRecordedConfig(after.configuration));
  }
}

const NO_MESSAGES: readonly RecordedMessage[] = [];

const NO_CHANGE: RecordedDelta = {};

const NO_READS: readonly RecordedRead[] = [];

const PROPOSAL_DROPPED = "raft proposal dropped";

/**
 * Whether etcd would return ErrProposalDropped. It does not for a configuration change that it replaces with an empty
 * entry.
 */
function isDropped({ ticket, reason }: Rejected, input: Message | undefined): boolean {
  if (input === undefined || reason.startsWith("ConfChange")) return false;
  if (input.type === "ForwardedPropose") return O.isNone(ticket);
  return input.type === "Propose" && O.isSome(ticket) && ticket.value === input.ticket;
}

function compareMessage(
  list: "send" | "after",
  position: number,
  expected: readonly RecordedMessage[],
  message: PeerMessage,
  cache: RunCache,
  found: Differences,
): void {
  const recorded = expected[position];
  if (recorded === undefined) return found.add(`${list}[${position}]`, "nothing", describeMessage(message));
  if (matchesMessage(message, recorded, cache)) return;
  const echo = matchesMessage(message, withoutForeignFields(recorded), cache);
  found.add(`${list}[${position}]`, recorded, describeMessage(message), echo);
}

function compareRead(
  position: number,
  expected: readonly RecordedRead[],
  index: number,
  context: string | undefined,
  found: Differences,
): void {
  const recorded = expected[position];
  if (recorded !== undefined && recorded.index === index && (recorded.context ?? "") === context) return;
  found.add(`reads[${position}]`, recorded ?? "nothing", { index, context });
}
