// Detects half-open connections. The receiver of data periodically sends `Alive` unless it has a response to send, and
// the sender closes the connection if nothing comes back.
import * as O from "fp-ts/lib/Option.js";
import type { Option } from "fp-ts/lib/Option.js";
import type { Cancel, Clock } from "../../../base/clock/clock.ts";
import type { Connection } from "./connection.ts";
import { ALIVE_PACKET } from "./packet.ts";

/** Acknowledges received data with one delayed `Alive` packet. */
export class Keepalive {
  readonly #connection: Connection;
  readonly #clock: Clock;
  readonly #ms: number;
  #cancel: Option<Cancel> = O.none;

  constructor(connection: Connection, clock: Clock, ms: number) {
    this.#connection = connection;
    this.#clock = clock;
    this.#ms = ms;
  }

  schedule(): void {
    if (O.isSome(this.#cancel)) return;
    this.#cancel = O.some(this.#clock.after(this.#ms, () => {
      this.#cancel = O.none;
      this.#connection.out.packet(ALIVE_PACKET);
      this.#connection.out.flush();
    }));
  }

  stop(): void {
    if (O.isSome(this.#cancel)) this.#cancel.value();
    this.#cancel = O.none;
  }
}

/** Detects that sent data goes unanswered. */
export class SilenceTimeout {
  readonly #clock: Clock;
  readonly #ms: number;
  readonly #silent: () => void;
  #cancel: Option<Cancel> = O.none;
  /** Whether anything has arrived since the timer was set. */
  #heard = false;
  /** Whether data was sent after the last arrival. */
  #sent = false;

  /** `silent` is called after between `ms` and twice `ms` without an answer. */
  constructor(clock: Clock, ms: number, silent: () => void) {
    this.#clock = clock;
    this.#ms = ms;
    this.#silent = silent;
  }

  /** Call when data is sent. */
  expect(): void {
    this.#sent = true;
    if (O.isNone(this.#cancel)) this.#watch();
  }

  received(): void {
    this.#heard = true;
    this.#sent = false;
  }

  stop(): void {
    if (O.isSome(this.#cancel)) this.#cancel.value();
    this.#cancel = O.none;
  }

  // A single timer avoids resetting one on every read and write.
  #watch(): void {
    this.#heard = false;
    this.#cancel = O.some(this.#clock.after(this.#ms, () => {
      this.#cancel = O.none;
      if (!this.#heard) this.#silent();
      else if (this.#sent) this.#watch();
    }));
  }
}
