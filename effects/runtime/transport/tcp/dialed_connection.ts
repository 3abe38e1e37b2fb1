// The dialing side of a handshake: introduces this node and verifies the node that answers. Afterwards, the
// connection's packets go to the service that the caller provides. `accepted_connection.ts` is the other side.
// `Backoff` spaces out the attempts of callers that dial again.
import * as E from "fp-ts/lib/Either.js";
import type { Either } from "fp-ts/lib/Either.js";
import type { NodeId } from "../../../../core/entry.ts";
import { codeOf } from "../../../base/input/file_error.ts";
import { reasonOf } from "../../../base/problem.ts";
import { isInstance } from "../../../base/realm.ts";
import type { Random } from "../../../base/random/random.ts";
import type { Address } from "../../storage/storage.ts";
import { Connection, type ConnectionService, pump } from "./connection.ts";
import { dialFirst } from "./resolver.ts";
import { HandshakeFailure, type Network, type Socket } from "./socket.ts";
import { type ConnectionKind, identity, type Introduction, match, type UnknownVersion } from "./handshake.ts";
import type { Packet, RefusalPacket } from "./packet.ts";
import { introduce, type TransportContext } from "./transport_context.ts";

export interface DialTarget {
  readonly id: NodeId;
  readonly address: Address;
  readonly kind: ConnectionKind;
  readonly network: Pick<Network, "dial" | "resolve">;
}

/** Why a connection attempt failed. */
export interface DialFailure {
  /** Whether the peer was reached but either node refused the other. */
  readonly refused: boolean;
  /** Whether nothing listens at the address: its host, or a proxy in front of it, has refused or ended the connection. */
  readonly isGone?: boolean;
  readonly reason: string;
}

/** A timeout or a missing route says nothing about the peer. A container that has ended loses its name. */
const GONE_CODES: readonly unknown[] = ["ECONNREFUSED", "ECONNRESET", "EPIPE", "ENOTFOUND"];

/** Of several addresses, some may be unusable from this machine. */
function showsPeerGone(error: unknown): boolean {
  return isInstance(error, AggregateError) ? error.errors.some(showsPeerGone) : GONE_CODES.includes(codeOf(error));
}

/** One outbound connection, including the attempt to establish it. */
export class DialedConnection {
  readonly #context: TransportContext;
  readonly #target: DialTarget;
  readonly #serve: (connection: Connection, peer: Introduction) => ConnectionService;
  /** Resolves when the handshake succeeds or fails. */
  readonly answered: Promise<Either<DialFailure, Introduction>>;
  /** Resolves when the connection has closed or the attempt has failed. */
  readonly ended: Promise<void>;
  readonly #dialing = new AbortController();
  #answer: (result: Either<DialFailure, Introduction>) => void = () => {};
  #cancelTimeout: () => void = () => {};
  #connection: Connection | null = null;
  #service: ConnectionService | null = null;
  #failure: DialFailure = { refused: false, reason: "the connection attempt was aborted" };

  /** Dials immediately. After the handshake, `serve` creates the service that handles the connection. */
  constructor(
    context: TransportContext,
    target: DialTarget,
    serve: (connection: Connection, peer: Introduction) => ConnectionService,
  ) {
    this.#context = context;
    this.#target = target;
    this.#serve = serve;
    this.answered = new Promise((resolve) => {
      this.#answer = (result) => {
        this.#cancelTimeout();
        resolve(result);
      };
    });
    this.ended = this.#run();
  }

  /** Closes the connection or aborts the attempt. */
  close(reason: string): void {
    if (this.#connection !== null) return this.#connection.close(reason);
    this.#failure = { refused: false, reason };
    this.#dialing.abort();
  }

  async #run(): Promise<void> {
    const { address, id, network } = this.#target;
    const { limits, local: { clock } } = this.#context;
    const dialing = this.#dialing;
    try {
      const addresses = network.resolve ? await network.resolve(address, dialing.signal) : [address];
      this.#cancelTimeout = clock.after(limits.handshakeMs, () => this.close("the handshake timed out"));
      const socket = await dialFirst(network, { addresses, id }, clock, dialing.signal);
      if (dialing.signal.aborted) socket.close();
      else await this.#runHandshake(socket);
    } catch (error) {
      if (!dialing.signal.aborted) this.#failed(error);
    }
    this.#answer(E.left(this.#failure)); // a no-op if the handshake succeeded
  }

  #failed(error: unknown): void {
    const refused = error instanceof HandshakeFailure;
    if (refused) this.#context.counters.violations++;
    this.#failure = { refused, isGone: showsPeerGone(error), reason: reasonOf(error) };
  }

  async #runHandshake(socket: Socket): Promise<void> {
    const context = this.#context;
    const connection = new Connection(socket, context.limits, {
      packet: (packet) => this.#packet(connection, packet, socket),
      readDone: () => this.#service?.readDone(),
      writing: () => this.#service?.writing(),
      sent: (written, lost) => this.#service?.sent(written, lost),
      violated: (reason) => this.#violated(reason),
      closed: (reason) => this.#closed(reason),
    });
    this.#connection = connection;
    connection.out.packet({ type: "Hello", introduction: introduce(context, this.#target.id, this.#target.kind) });
    connection.out.flush();
    await pump(socket, connection, context.log);
  }

  #packet(connection: Connection, packet: Packet, socket: Socket): void {
    if (this.#service !== null) this.#service.packet(packet);
    else if (packet.type === "Welcome") this.#welcomed(connection, packet.introduction, socket);
    else if (packet.type === "Refusal") this.#refused(connection, packet, socket);
    else connection.violate(`Expected Welcome, got ${packet.type}.`);
  }

  #welcomed(connection: Connection, theirs: Introduction | UnknownVersion, socket: Socket): void {
    const agreed = match(introduce(this.#context, this.#target.id, this.#target.kind), theirs);
    if (E.isLeft(agreed)) return this.#refuse(connection, agreed.left);
    if ("unknownVersion" in theirs) return;
    if (!socket.certifies(theirs.from)) {
      return this.#refuse(connection, `The answering peer's certificate is not valid for node ${theirs.from}.`);
    }
    const admitted = this.#context.handler.admit(identity(theirs));
    if (E.isLeft(admitted)) return this.#refuse(connection, admitted.left);
    connection.welcomed();
    this.#service = this.#serve(connection, theirs);
    this.#answer(E.right(theirs));
  }

  #refuse(connection: Connection, reason: string): void {
    this.#failure = { refused: true, reason };
    this.#context.counters.violations++;
    connection.closeWith({ type: "Refusal", reason }, reason);
  }

  #refused(connection: Connection, { introduction: theirs, reason }: RefusalPacket, socket: Socket): void {
    if (theirs && "from" in theirs && socket.certifies(theirs.from)) this.#context.local.refusedBy?.(identity(theirs));
    this.#failure = { refused: true, reason };
    connection.close(reason);
  }

  #violated(reason: string): void {
    this.#failure = { refused: true, reason };
    this.#context.counters.violations++;
    const fields = { peer: String(this.#target.id), reason };
    this.#context.log.log("warn", "Closed a connection after a protocol violation.", fields);
  }

  #closed(reason: string): void {
    if (!this.#failure.refused) this.#failure = { refused: false, isGone: this.#connection?.isClosedByPeer, reason };
    this.#service?.closed(reason);
  }
}

/** Exponential backoff with jitter. */
export class Backoff {
  readonly #random: Pick<Random, "next">;
  readonly #first: number;
  #attempts = 0;

  /** `first` is the initial delay in milliseconds. */
  constructor(random: Pick<Random, "next">, first: number) {
    this.#random = random;
    this.#first = first;
  }

  /** Returns the next delay in milliseconds. It doubles up to `maxMs`, and jitter shortens it by up to half. */
  next(maxMs: number): number {
    const delay = Math.min(maxMs, this.#first * 2 ** this.#attempts);
    if (delay < maxMs) this.#attempts++;
    return delay * (1 - this.#random.next() / 2);
  }

  reset(): void {
    this.#attempts = 0;
  }
}
