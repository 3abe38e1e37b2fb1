// Formats the lines of a message log: a header, then one line for each input of a node, and a state line wherever a
// node starts in a state that the header does not imply.
//
// A new cluster gets the short header `{"nodes":[1,2,3],…}`, which implies a freshly bootstrapped node for each voter.
// If the first node has stored data, the header has its whole state instead.
import { E, pipe } from "../../core/fp_ts.ts";
import type { NodeId } from "../../core/entry.ts";
import { withoutQuirks } from "../../core/etcd_quirks.ts";
import { DEFAULT_OPTIONS, type Options } from "../../core/options.ts";
import { bootstrap } from "../../core/start.ts";
import { shellOf } from "../json/shell_tags.ts";
import { anyNumber } from "../json/values.ts";
import type { Disruption, StatedDisruption } from "./disruption.ts";
import { versionFor } from "./version.ts";
import type { Malformed } from "./malformed.ts";
import { Message } from "./message.ts";
import { Node } from "./node.ts";

/** The fields of a header that say how the log was written. */
export interface LogTraits {
  /** The source of the log lacks steps, so their absence does not mean that lines were lost. */
  readonly partial?: true | undefined;
  /** The log states every stop, every change of the links and every lost message. */
  readonly events?: "logged";
}

/** Writes a log with `"disk":"logged"`, so the caller must pass every reducer input. */
export class LogWriter {
  /** The first node, if the header names its voters. A header with a whole state implies no other node. */
  #founder: Pick<Node, "configuration" | "options"> | null = null;
  readonly #begun = new Set<NodeId>();
  readonly #traits: LogTraits;

  constructor(traits: LogTraits = {}) {
    this.#traits = traits;
  }

  /**
   * Returns the lines that set the state of `node`. There are none if the header implies the state, unless `late` says
   * that the node started after the others.
   */
  begin(node: Node, at: number | null = null, late = false): readonly string[] {
    if (this.#begun.size === 0) return [this.#header(node)];
    const isImplied = this.#isImpliedByHeader(node);
    this.#begun.add(node.id);
    if (isImplied && !late) return [];
    return [JSON.stringify({ node: node.id, at: at ?? undefined, state: isImplied ? {} : Node.encode(node) })];
  }

  #isImpliedByHeader(node: Node): boolean {
    if (this.#founder === null || this.#begun.has(node.id)) return false;
    return isBootstrapped(node, this.#founder.configuration.voters, this.#founder.options);
  }

  #header(node: Node): string {
    const { configuration: { voters }, id, options } = node;
    const isFresh = isBootstrapped(node, voters, options);
    this.#begun.add(id);
    if (isFresh) this.#founder = node;
    const first = isFresh ? { nodes: voters, options: nonDefaultOptions(options) } : { nodes: [Node.encode(node)] };
    return JSON.stringify({ version: versionOf(node), ...first, host: shellOf(node), ...this.#traits, disk: "logged" });
  }

  /** Returns a header with the states of running nodes. The later lines then do not depend on any earlier one. */
  repeat(nodes: readonly Node[]): string {
    this.#founder = null;
    for (const { id } of nodes) this.#begun.add(id);
    return JSON.stringify({
      version: versionOf(nodes[0]),
      nodes: nodes.map(Node.encode),
      host: shellOf(nodes[0]),
      repeated: true,
      disk: "logged",
    });
  }

  /** Returns the line that delivers `message` to node `id`. */
  message(id: NodeId, message: Message, at: number | null = null): string {
    return JSON.stringify({ node: id, at: at ?? undefined, message: Message.encode(message) });
  }

  /** Returns the lines for an invalid call of `step`. If the node's first state is invalid, an empty one stands in for it. */
  malformed(id: NodeId, malformed: Malformed, at: number | null = null): readonly string[] {
    const standIn = this.#begun.has(id) ? [] : pipe(
      bootstrap({ id, options: DEFAULT_OPTIONS }, [id]),
      E.match(() => [], (node: Node) => this.begin(node, at)),
    );
    return [...standIn, JSON.stringify({ node: id, at: at ?? undefined, malformed })];
  }
}

/** An input of a node, or a disruption. */
export type WholeRunEvent = { readonly type: "input"; readonly node: NodeId; readonly message: Message } | Disruption;

/** The lines of a log that has all of a run: the first state of each node, and every event after that. */
export function* linesOfWholeRun(nodes: Iterable<Node>, events: Iterable<WholeRunEvent>): Generator<string> {
  const writer = new LogWriter({ events: "logged" });
  for (const node of nodes) yield* writer.begin(node);
  for (const event of events) {
    if (event.type === "input") yield writer.message(event.node, event.message);
    else if (event.type === "restart") yield* writer.begin(event.state);
    else yield encodeEvent(event);
  }
}

function encodeEvent(disruption: StatedDisruption): string {
  switch (disruption.type) {
    case "stop":
      return JSON.stringify({ event: "stop", node: disruption.node });
    case "links":
      return JSON.stringify({ event: "links", blocked: disruption.blocked });
    case "loss":
      return JSON.stringify({ event: "loss", reason: disruption.reason, of: Message.encode(disruption.message) });
  }
}

function versionOf({ options }: Node): string {
  const { major, minor } = versionFor(options);
  return `${major}.${minor}`;
}

/** Whether `node` is a freshly bootstrapped member of `voters`. */
function isBootstrapped(node: Node, voters: readonly NodeId[], options: Options): boolean {
  return voters.includes(node.id) && node.log.length === 0 && pipe(
    bootstrap({ id: node.id, options }, voters),
    E.exists((fresh) => isSameState(fresh, node)),
  );
}

/** Structural equality of states. */
export function isSameState(a: Node, b: Node): boolean {
  return a === b || JSON.stringify(Node.encode(a)) === JSON.stringify(Node.encode(b));
}

/** The options that differ from the defaults, or undefined if none do. */
function nonDefaultOptions(options: Options): object | undefined {
  const given = withoutQuirks(options); // the version of the log implies the quirks
  const others = Object.entries(given).filter(([name, value]) => value !== Reflect.get(DEFAULT_OPTIONS, name));
  if (others.length === 0) return undefined;
  return Object.fromEntries(
    others.map(([name, value]) => [name, typeof value === "number" ? anyNumber.encode(value) : value]),
  );
}
