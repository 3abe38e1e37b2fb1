// A generic test client that sends random reads and writes to random nodes. It does not know how a request travels, so
// simulations and tests of real processes share it.
import * as O from "fp-ts/lib/Option.js";
import type { Option } from "fp-ts/lib/Option.js";
import type { Random } from "../../base/random/random.ts";

/** A client's view of a node. Each method makes one request and returns whether it succeeded. */
export interface Endpoint<Command, Query> {
  read(query: Query): Promise<boolean>;
  write(command: Command): Promise<boolean>;
}

/** Generates a client's requests. */
export interface RequestSource<Command, Query> {
  command(random: Random): Command;
  /** If omitted, the client only writes. */
  query?(random: Random): Query;
}

export interface ClientOptions<Command, Query> {
  readonly source: RequestSource<Command, Query>;
  readonly random: Random;
  /** Waits until the next request is due. */
  readonly pause: () => Promise<void>;
  /** Picks a node. Returns none if that node is unreachable. */
  readonly anyNode: () => Option<Endpoint<Command, Query>> | Promise<Option<Endpoint<Command, Query>>>;
}

const READ_FRACTION = 0.4;

export class Client<Command, Query> {
  readonly #options: ClientOptions<Command, Query>;

  constructor(options: ClientOptions<Command, Query>) {
    this.#options = options;
  }

  /** Sends requests sequentially until `isOver` returns true. */
  async work(isOver: () => boolean): Promise<void> {
    const { anyNode, source, pause, random } = this.#options;
    while (!isOver()) {
      await pause();
      const node = await anyNode();
      if (O.isNone(node) || isOver()) continue;
      if (source.query !== undefined && random.next() < READ_FRACTION) await this.read(node.value);
      else await this.write(node.value);
    }
  }

  /** Reads from `node` and returns whether the read succeeded. */
  async read(node: Endpoint<Command, Query>): Promise<boolean> {
    const { source, random } = this.#options;
    return source.query === undefined || await node.read(source.query(random));
  }

  /** Writes, trying `node` first, and returns whether the write succeeded. */
  async write(node: Endpoint<Command, Query>): Promise<boolean> {
    const { source, random } = this.#options;
    return await node.write(source.command(random));
  }
}
