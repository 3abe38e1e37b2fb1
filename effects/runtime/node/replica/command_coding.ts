// Encodes and decodes a node's commands. An undecodable entry would stop every node, again after each restart, so each command is
// decoded before it is proposed. The applier then gets that copy, in place of decoding the entry again.
import * as E from "fp-ts/lib/Either.js";
import type { Either } from "fp-ts/lib/Either.js";
import { type Bytes, EMPTY_PROPOSAL, type Proposal } from "../../../../core/entry.ts";
import { reasonOf } from "../../../base/problem.ts";
import { isInstance } from "../../../base/realm.ts";
import { encodeNewCommand, hasSchema, typeOfCodec } from "../../../machine/codec.ts";
import type { MachineVersions } from "../../../machine/managed.ts";
import { ReadBacks } from "../../../machine/read_backs.ts";
import type { Codec } from "../../../machine/state_machine.ts";
import { decodeEnvelope } from "../../session/envelope.ts";

export class CommandCoding<Command> {
  /** The codec of the newest version, which the node's callers use. */
  readonly #codec: Codec<Command>;
  readonly #versions: MachineVersions | null;
  /** With any other codec, the bytes or the copy may share memory with the caller's command. */
  readonly #isOwnCodec: boolean;
  readonly #proposed = new ReadBacks<Command>();
  readonly #forwarded = new ReadBacks<Command>();

  constructor(codec: Codec<Command>, versions: MachineVersions | null) {
    this.#codec = codec;
    this.#versions = versions;
    this.#isOwnCodec = typeOfCodec(codec as Codec<unknown>) !== null || hasSchema(codec as Codec<unknown>);
  }

  /** Encodes `command` and checks that it decodes. Returns the codec's error otherwise. */
  encode(command: Command): Either<string, Bytes> {
    try {
      const bytes = encodeNewCommand(this.#codec, command);
      if (!isInstance(bytes, Uint8Array)) return E.left("The codec's `encode` must return a Uint8Array.");
      if (this.#codec.readsWhatItWrites) return E.right(bytes);
      const readBack = this.#codec.decode(bytes);
      if (E.isLeft(readBack)) return readBack;
      if (this.#isOwnCodec && this.#isNewestInForce) this.#proposed.add(bytes, readBack);
      return E.right(bytes);
    } catch (error) {
      return E.left(reasonOf(error));
    }
  }

  /**
   * Replaces a forwarded command that the version in force cannot decode with an empty entry, so that the rest of its batch
   * keeps the positions that the follower expects.
   */
  readonly emptyIfUndecodable = (forwarded: Proposal): Proposal => {
    if (this.#versions === null && this.#codec.readsWhatItWrites) return forwarded;
    const envelope = decodeEnvelope(forwarded.data);
    if (E.isLeft(envelope) || !("command" in envelope.right)) return forwarded;
    const { command } = envelope.right;
    try {
      const readBack = this.#inForce.decode(command);
      if (E.isLeft(readBack)) return EMPTY_PROPOSAL;
      if (this.#isOwnCodec && this.#isNewestInForce) this.#forwarded.add(command, readBack);
      return forwarded;
    } catch {
      return EMPTY_PROPOSAL;
    }
  };

  /** Decodes a committed command by the version that is in force at its index. */
  readonly decode = (data: Bytes): Either<string, Command> =>
    this.#proposed.take(data) ?? this.#forwarded.take(data) ?? this.#inForce.decode(data);

  tick(): void {
    this.#proposed.tick();
    this.#forwarded.tick();
  }

  get #inForce(): Codec<Command> {
    return this.#versions?.codec() as Codec<Command> | undefined ?? this.#codec;
  }

  /** No switch can follow then, so a copy stays valid. */
  get #isNewestInForce(): boolean {
    return this.#versions === null || this.#versions.inForce === this.#versions.all.at(-1);
  }
}
