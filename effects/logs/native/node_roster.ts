// Tracks which nodes a native log has started and stopped, and builds their states, for `log_reader.ts`.
//
// Nodes normally come from a header. A handwritten log may omit it, and is then taken for a single-node cluster until a
// second node appears.
import * as E from "fp-ts/lib/Either.js";
import type { Either } from "fp-ts/lib/Either.js";
import type { NodeId } from "../../../core/entry.ts";
import { DEFAULT_OPTIONS } from "../../../core/options.ts";
import type { Node } from "../../recorder/mod.ts";
import { type Shell, tagShell } from "../../json/shell_tags.ts";
import { decodeLine, HEADER_EXAMPLE, INVALID_NODES, MESSAGE_EXAMPLE } from "./log_line.ts";
import { newNode, partialNodeCodec } from "./partial_node.ts";
import type { StatedLogs } from "./stated_logs.ts";
import { isObject } from "../../json/struct.ts";
import { isId } from "./complete_message.ts";

/** A header, and what the lines up to the next one show. */
export interface LogHeader {
  readonly line: number;
  /** The states that it gives to its nodes. */
  readonly states: readonly Node[];
  /** The first state of each node that gets a message or a state in those lines. */
  readonly starts: Map<NodeId, Node>;
}

/** A decoded header. Each of its `nodes` is an id or a state, as JSON. */
interface HeaderFields {
  readonly line: number;
  readonly nodes: readonly unknown[];
  readonly options: Node["options"];
  /** The host that has run the nodes, if it is one of raftfold's. */
  readonly shell: Shell | undefined;
}

/** Its methods throw the error from `fail` for a line that does not fit the nodes so far. */
export class NodeRoster {
  /** The nodes that have a state or send a message. */
  readonly nodes = new Set<NodeId>();
  readonly headers: LogHeader[] = [];
  /** Whether a log without a header has involved a second node. */
  hasSeveralNodes = false;
  readonly #statedLogs: StatedLogs;
  readonly #fail: (reason: string) => Error;
  /** The nodes that have a state since the latest header, and those of them that an event line has stopped. */
  readonly #started = new Set<NodeId>();
  readonly #stopped = new Set<NodeId>();
  /** A new node of the latest header. The others differ only in their ids, and bootstrapping many voters is slow. */
  #model: Node | null = null;
  #shell: Shell | undefined;
  /** The node that a log without a header starts with. It is a single-node cluster until another node appears. */
  #soleNode: NodeId | null = null;
  /** Whether some line has named no node, which is allowed only in the log of a single node. */
  #hasImplicitReceiver = false;

  constructor(statedLogs: StatedLogs, fail: (reason: string) => Error) {
    this.#statedLogs = statedLogs;
    this.#fail = fail;
  }

  get isEmpty(): boolean {
    return this.#started.size === 0;
  }

  get hasHeader(): boolean {
    return this.#model !== null;
  }

  get started(): readonly NodeId[] {
    return [...this.#started];
  }

  /** Whether the first node's initial state is a guess, because no header or state line gives it. */
  get isStartAssumed(): boolean {
    return this.#soleNode !== null;
  }

  isRunning(id: NodeId): boolean {
    return this.#started.has(id) && !this.#stopped.has(id);
  }

  /** Replaces all nodes by those of the header, and returns their states. */
  addHeader({ line, nodes, options, shell }: HeaderFields): readonly Node[] {
    this.#started.clear();
    this.#stopped.clear();
    this.#soleNode = null;
    this.#shell = shell;
    const voters = nodes.map((node) => isObject(node) ? node.id : node);
    if (!voters.every(isId) || voters.length === 0) throw this.#fail(INVALID_NODES);
    const model = this.#unwrap(newNode({ id: voters[0], options, voters }));
    this.#model = model;
    const states = nodes.map((node, i) =>
      isObject(node) ? this.start(voters[i], node) : this.#register({ ...model, id: voters[i] })
    );
    this.headers.push({ line, states, starts: new Map() });
    return states;
  }

  /** Starts a node in a `state` that is given as JSON. The fields that it omits are those of a new node. */
  start(id: NodeId, state: unknown): Node {
    // `newNode` reports an invalid id.
    const model = (isId(id) ? this.#model : null) ??
      this.#unwrap(newNode({ id, options: DEFAULT_OPTIONS, voters: [id] }));
    const node = this.#unwrap(decodeLine(partialNodeCodec({ ...model, id }), state));
    if (node.id !== id) throw this.#fail(`"node" is ${id}, but the state belongs to node ${node.id}`);
    const log = this.#statedLogs.share(node.log);
    return this.#register(log === node.log ? node : { ...node, log });
  }

  /** Starts a node as a new one, because no line has given its state. */
  assume(id: NodeId): Node {
    if (this.isEmpty) this.#soleNode = id;
    else this.#noteMissingHeader(id);
    return this.start(id, {});
  }

  stop(id: NodeId): void {
    if (!this.#started.has(id)) throw this.#fail(`node ${id} cannot stop, because it is not in the header`);
    this.#stopped.add(id);
  }

  /** Lets the node run again. Returns whether it had stopped. */
  resume(id: NodeId): boolean {
    return this.#stopped.delete(id);
  }

  requireNotStopped(id: NodeId): void {
    if (this.#stopped.has(id)) {
      throw this.#fail(`node ${id} has stopped. Restart it with a line that gives its "state"`);
    }
  }

  /** A node starts in the state that the header gives it, unless a line gives it another `state` first. */
  noteFirstState(id: NodeId, state?: Node): void {
    const header = this.headers.at(-1);
    if (header === undefined || header.starts.has(id)) return;
    const start = state ?? header.states.findLast((listed) => listed.id === id);
    if (start !== undefined) header.starts.set(id, start);
  }

  /** A message from another node shows that a log without a header is not that of a single node. */
  noteSender(id: NodeId): void {
    if (this.#soleNode !== null && id !== this.#soleNode) this.#noteMissingHeader(id);
  }

  /** The node of a line that names none. */
  implicitNode(): NodeId {
    const [id = 1] = this.#started;
    this.#hasImplicitReceiver = true;
    if (this.#started.size <= 1) return id;
    throw this.#fail(`the receiver is missing. Add "node", as in ${MESSAGE_EXAMPLE}`);
  }

  #noteMissingHeader(id: NodeId): void {
    this.hasSeveralNodes = true;
    if (!this.#hasImplicitReceiver && isId(id)) return;
    throw this.#fail(
      `this line involves node ${id}, but the log does not list its nodes. Start it with a header such as ${HEADER_EXAMPLE} ` +
        'and give each message a "node" (docs/reference/message-logs.md describes the formats)',
    );
  }

  #register(node: Node): Node {
    this.#started.add(node.id);
    this.nodes.add(node.id);
    return this.#shell === undefined ? node : { ...node, options: tagShell({ ...node.options }, this.#shell) };
  }

  #unwrap<A>(result: Either<string, A>): A {
    if (E.isLeft(result)) throw this.#fail(result.left);
    return result.right;
  }
}
