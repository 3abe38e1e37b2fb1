// Prefixes each encoded command with the number of its client operation. That distinguishes equal commands when they are
// applied (`replicas.ts`), without inspecting the node. A proposed command is recognized by its identity when the node
// encodes it.
import * as E from "fp-ts/lib/Either.js";
import type { Bytes, NodeId } from "../../../../core/entry.ts";
import type { Codec } from "../../../machine/state_machine.ts";
import { tagCommand } from "./tagged_command.ts";
import { UNTRACKED } from "./sequence.ts";

/** A proposed command that the node has not encoded yet. */
interface PendingProposal<Command> {
  readonly node: NodeId;
  readonly command: Command;
  readonly operation: number;
}

const NUMBER_BYTES = 4;

export class OperationNumbers<Command> {
  readonly #proposals = new Set<PendingProposal<Command>>();

  /** Returns false if an identical command of another operation is still waiting to be encoded on this node. */
  add(node: NodeId, command: Command, operation: number): boolean {
    if (this.#proposalsOf(node, command).some((other) => other.operation !== operation)) return false;
    this.#proposals.add({ node, command, operation });
    return true;
  }

  remove(node: NodeId, operation: number): void {
    for (const proposal of this.#proposals) {
      if (proposal.node === node && proposal.operation === operation) this.#proposals.delete(proposal);
    }
  }

  /** Whether `value` is a command that waits to be encoded on any node. */
  has(value: unknown): boolean {
    return [...this.#proposals].some(({ command }) => Object.is(command, value));
  }

  /** Wraps a node's codec, so that a command's operation number travels through the log with it. */
  codecFor(node: NodeId, codec: Codec<Command>): Codec<Command> {
    return {
      encode: (command) => prefixNumber(this.#take(node, command), codec.encode(command)),
      decode: (bytes) => {
        if (bytes.length < NUMBER_BYTES) return E.left("The command lacks its operation number.");
        const data = bytes.subarray(NUMBER_BYTES);
        const decoded = codec.decode(data);
        if (E.isLeft(decoded)) return decoded;
        const decodeAgain = (): Command => E.getOrElse(() => decoded.right)(codec.decode(data));
        return E.right(tagCommand(decoded.right, readNumberPrefix(bytes), decodeAgain));
      },
      readsWhatItWrites: true,
    };
  }

  #take(node: NodeId, command: Command): number {
    const proposal = this.#proposalsOf(node, command).at(0);
    if (proposal === undefined) return UNTRACKED;
    this.#proposals.delete(proposal);
    return proposal.operation;
  }

  #proposalsOf(node: NodeId, command: Command): readonly PendingProposal<Command>[] {
    return [...this.#proposals].filter((proposal) => proposal.node === node && Object.is(proposal.command, command));
  }
}

export function prefixNumber(number: number, bytes: Bytes): Bytes {
  const prefixed = new Uint8Array(NUMBER_BYTES + bytes.length);
  new DataView(prefixed.buffer).setUint32(0, number);
  prefixed.set(bytes, NUMBER_BYTES);
  return prefixed;
}

export function readNumberPrefix(bytes: Bytes): number {
  return new DataView(bytes.buffer, bytes.byteOffset).getUint32(0);
}
