// A state of an explored cluster, as invariants and goals see it.
import type { PeerMessage } from "../../../core/message.ts";
import type { Node } from "../../../core/node.ts";
import type { Budget } from "./bounds.ts";
import type { Ghost } from "./ghost.ts";
import type { Host } from "../../host/pure_host.ts";
import type { StateSpace } from "./space.ts";

/** A state of the cluster. All of it is immutable. */
export interface WorldView {
  /** The nodes, in ID order. */
  readonly nodes: readonly Node[];
  /** Each node with its disk and state machine. */
  readonly hosts: readonly Host[];
  /** The messages in flight. */
  readonly messages: readonly PeerMessage[];
  /** The leaders elected and the entries committed so far. */
  readonly past: Ghost;
  /** The remaining budget for each kind of event. */
  readonly left: Readonly<Record<Budget, number>>;
}

/** Decodes the state in the first `length` words. */
export function viewOf(space: StateSpace, words: Int32Array, length: number): WorldView {
  return new StateView(space, words.slice(0, length));
}

// Fields are decoded lazily.
class StateView implements WorldView {
  readonly #space: StateSpace;
  readonly #words: Int32Array;

  constructor(space: StateSpace, words: Int32Array) {
    this.#space = space;
    this.#words = words;
  }

  get nodes(): readonly Node[] {
    return this.hosts.map(({ node }) => node);
  }

  get hosts(): readonly Host[] {
    const space = this.#space;
    const words = this.#words;
    return Array.from({ length: space.nodes }, (_, i) => space.transitions.hosts.at(words[i]));
  }

  get messages(): readonly PeerMessage[] {
    const space = this.#space;
    const words = this.#words;
    const { inputs } = space.transitions;
    const messages: PeerMessage[] = [];
    for (const number of words.subarray(space.nodes + 2)) {
      const input = inputs.at(number);
      if (input.type === "deliver") messages.push(input.message);
    }
    return messages;
  }

  get past(): Ghost {
    return this.#space.ghosts.at(this.#words[this.#space.nodes]);
  }

  get left(): Readonly<Record<Budget, number>> {
    const space = this.#space;
    const words = this.#words;
    return space.budgets.all(words[space.nodes + 1]);
  }
}
