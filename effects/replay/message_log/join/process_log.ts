// The log of one process: the lines from a header of `recordLog` up to the next header or the end of the file.
import type { NodeId } from "../../../../core/entry.ts";
import type { Message, PeerMessage } from "../../../../core/message.ts";
import type { Node } from "../../../../core/node.ts";
import { countUpTo } from "../../common/binary_search.ts";
import { LazyList } from "../../common/lazy_list.ts";
import { isSelfAddressed } from "../../common/message_origin.ts";
import { Hasher } from "../../recording/hash.ts";
import { payloadHash } from "../../recording/payload.ts";
import type { Reducer } from "../../recording/run.ts";
import type { Events, LogEvent } from "../log_event.ts";
import type { LogHeader } from "../native/log_reader.ts";

export interface ProcessLog {
  /** The position of its file among those that are read. */
  readonly file: number;
  /** The nodes that the process ran, each with its first state. */
  readonly starts: ReadonlyMap<NodeId, Node>;
  /** The events of those nodes. */
  readonly events: Events;
  /** The states that the header gives to the other nodes. */
  readonly implied: readonly LogEvent[];
}

export interface JoinHooks {
  /** The reducer to use. Default: the core's. */
  readonly step: Reducer | undefined;
  /** Called after every {@linkcode EVENTS_PER_CALL} folded events, with the number of them that are merged. */
  readonly onMerged: (events: number) => void;
}

export const EVENTS_PER_CALL = 4_096;

/** Splits the events of a file at its headers. A process that logged no step is left out. */
export function processLogsOf(file: number, events: Events, headers: readonly LogHeader[]): readonly ProcessLog[] {
  const positions = headers.map(({ line, states }) => {
    // A line that lacks only its line break is followed by the next header.
    const first = countUpTo(events.length, (i) => events.get(i).line, line - 1);
    return first + events.slice(first).findIndex((event) => stateOf(event) === states[0]);
  });
  return headers.flatMap(({ starts, states }, i): readonly ProcessLog[] => {
    if (starts.size === 0) return [];
    const end = positions[i] + states.length;
    const header = events.slice(positions[i], end);
    const isUsed = (event: LogEvent): boolean => starts.get(event.node) === stateOf(event);
    const statements = events.slice(0, i === 0 ? positions[0] : 0);
    return [{
      file,
      starts,
      events: LazyList.concat([statements, header.filter(isUsed), events.slice(end, positions[i + 1])]),
      implied: [...header].filter(({ node }) => !starts.has(node)),
    }];
  });
}

function stateOf({ happened }: LogEvent): Node | null {
  return "state" in happened ? happened.state : null;
}

export function isEmpty({ log, term }: Node): boolean {
  return term === 0 && log.lastIndex === 0;
}

/** Whether a node gets this message only once a write in the message's term is durable. */
export function confirmsWrite(message: Message): message is Message & { readonly term: number } {
  return isSelfAddressed(message) && message.type !== "RequestPreVoteResponse";
}

const [hasher, payloadHasher] = [new Hasher(), new Hasher()];

/** A hash of the data in an append's entries, which the key of a message leaves out. 0 if there is none. */
export function dataDigestOf(message: PeerMessage): number {
  if (message.type !== "Append" || message.entries.every(({ data }) => data.length === 0)) return 0;
  hasher.reset();
  for (const { data } of message.entries) hasher.word(payloadHash(data, payloadHasher).low);
  return hasher.low() >>> 2 | 1;
}
