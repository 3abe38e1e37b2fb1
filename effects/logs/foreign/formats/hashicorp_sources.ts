// Attributes the lines of hashicorp/raft's default log to nodes, for `hashicorp_log.ts`.
//
// Only a role line, such as "entering follower state", names its node, by its address. Any other line belongs to the
// node that the same source named last. A source is a logger, together with the host or container in front of the line.
import type { NodeId } from "../../../../core/entry.ts";
import type { NodeNames } from "../../events/log_event.ts";
import { TIMESTAMP } from "./timestamp.ts";
import { entryOf } from "../../../base/collections/entry_of.ts";

/** The host or container at the start of a line without its time, as journald, Docker Compose and kubectl print it. */
const HOST = /^[\s>]{0,20}(?:\[(pod\/[^\s\]]{1,255})\]|([A-Za-z][\w.-]{0,254})(?= ))/;

/** One logger, and what its lines have shown about its nodes. */
export class Source {
  /** Whether the source has named several nodes, so that `node()` is only a guess. */
  isShared = false;
  /** The term of each of its current candidates. */
  readonly candidates = new Map<NodeId, number>();
  /** The voters of a node that has started but not yet named itself. */
  starting: readonly NodeId[] | null = null;
  readonly #names: NodeNames;
  /** What to call its node until a line names it. */
  readonly #label: string;
  /** The node that goes by `#label` until the next role line gives its address, or 0. */
  #unnamed: NodeId = 0;
  /** The node of the latest role line, or 0. */
  #named: NodeId = 0;

  constructor(names: NodeNames, label: string) {
    this.#names = names;
    this.#label = label;
  }

  /** The node to which a line without an address belongs. */
  node(): NodeId {
    if (this.#named !== 0) return this.#named;
    this.#unnamed = this.#names.idOf(this.#label);
    return this.#unnamed;
  }

  /** Returns the node of a role line, which becomes the source's node. */
  identify(address: string | undefined): NodeId {
    if (this.#unnamed !== 0 && address !== undefined) this.#names.rename(this.#unnamed, address);
    this.#unnamed = 0;
    const node = address === undefined ? this.node() : this.#names.idOf(address);
    if (this.#named !== 0 && this.#named !== node) this.isShared = true;
    this.#named = node;
    return node;
  }
}

/** The sources of one log. */
export class Sources {
  readonly #names: NodeNames;
  readonly #byPrefix = new Map<string, Source>();

  constructor(names: NodeNames) {
    this.#names = names;
  }

  /** The source of a line whose message begins at offset `end`. */
  of(text: string, end: number): Source {
    const json = text.indexOf('{"@');
    const prefix = json < 0 ? text.slice(0, end) : text.slice(0, json) + /"@module":"[^"]*"/.exec(text)?.[0];
    const untimed = prefix.replace(TIMESTAMP, "");
    // Log levels, process ids and positions in the source code vary between the lines of one node.
    const key = untimed.replace(/\[\w*\]|\w{1,40}\.go:\d+|\s/g, "");
    return entryOf(this.#byPrefix, key, () => new Source(this.#names, labelOf(untimed)));
  }
}

function labelOf(prefix: string): string {
  const [, pod, host] = HOST.exec(prefix) ?? [];
  // The Z of a time in UTC is not part of the timestamp's pattern.
  return pod ?? (host === undefined || host === "Z" ? "(unnamed)" : host);
}
