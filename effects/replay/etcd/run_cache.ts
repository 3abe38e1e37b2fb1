// Per-run tables of decoded bytes and request tickets.
import { type Bytes, NO_BYTES, type Ticket } from "../../../core/mod.ts";
import { fromBase64 } from "../../runtime/bytes.ts";

/** Caches decoded base64, so that equal payloads compare by identity, and allocates tickets. */
export class RunCache {
  readonly #bytes = new Map<string, Bytes>();
  readonly #contexts: string[] = [];

  /** Decodes `base64`. An absent value yields no bytes. */
  bytes(base64: string | undefined): Bytes {
    if (base64 === undefined || base64 === "") return NO_BYTES;
    let bytes = this.#bytes.get(base64);
    if (bytes === undefined) {
      bytes = fromBase64(base64);
      this.#bytes.set(base64, bytes);
    }
    return bytes;
  }

  /** Allocates a ticket for a request with this `context`. */
  ticket(context: string = ""): Ticket {
    return this.#contexts.push(context) - 1;
  }

  /** The context of the request that has `ticket`. */
  contextOf(ticket: Ticket): string | undefined {
    return this.#contexts[ticket];
  }
}
