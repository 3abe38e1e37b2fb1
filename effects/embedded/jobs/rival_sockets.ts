// How a standby finds out whether another worker, a *rival*, holds a job's directory: it connects to the sockets in
// that directory. The kernel accepts a connection as long as the rival's process exists, and refuses it afterwards.
// `holder_socket.ts` opens the sockets, and `standby.ts` describes the whole protocol.
import * as O from "fp-ts/lib/Option.js";
import fs from "node:fs";
import net from "node:net";
import type { RivalSocket } from "../../../core/leadership/holder.ts";
import { isConnectShortage } from "../../base/platform/shortage.ts";
import { fileId } from "./lock_poller.ts";
import { socketId, withAddresses } from "./socket_address.ts";
import type { HolderSocket } from "./holder_socket.ts";

/** No name is used twice, so a socket that has refused a connection never listens again. */
const SOCKET_NAME = /^holder\.[0-9a-f]{12}\.sock$/;

/** How many listening sockets are remembered. Besides the holder's, a standby meets those of other standbys. */
const MAX_REACHED = 16;

/** The sockets of other workers. A connection to a live one stays open, so that its end is noticed at once. */
export class RivalSockets {
  readonly #directory: string;
  #connection: net.Socket | undefined;
  /** The names and inodes of the latest sockets that were found listening. */
  #reached: ReadonlySet<string> = new Set();
  /** The names of the sockets that refused a connection in the latest probe. */
  #refused: readonly string[] = [];

  constructor(directory: string) {
    this.#directory = directory;
  }

  /** Whether the latest probe has connected to a rival. */
  get hasConnected(): boolean {
    return this.#connection !== undefined;
  }

  /** Connects to the sockets in the directory except `own`, until one is listening. Rejects after a shortage. */
  probe(own?: HolderSocket): Promise<readonly RivalSocket[]> {
    this.disconnect();
    return withAddresses(this.#directory, async (addressOf) => {
      // Bun reports a lack of descriptors as a refused connection. This call fails for that lack first.
      const names = fs.readdirSync(this.#directory).filter((name) => name !== own?.id.name && this.#isSocket(name));
      const sockets: RivalSocket[] = [];
      for (const name of names) {
        const id = socketId(this.#directory, name);
        const file = `${name} ${fileId(`${this.#directory}/${name}`)}`;
        const state = await this.#connect(addressOf(name));
        sockets.push({ ...id, state, wasReached: this.#reached.has(file) });
        if (state !== "listening") continue;
        this.#reached = new Set([...this.#reached, file].slice(-MAX_REACHED));
        break;
      }
      this.#refused = names.filter((_, i) => sockets[i]?.state === "refused");
      return sockets;
    });
  }

  /** Resolves when the rival has closed its socket or died, or when `signal` aborts. */
  untilDisconnected(signal: AbortSignal): Promise<void> {
    return new Promise((resolve) => {
      const done = (): void => {
        signal.removeEventListener("abort", done);
        resolve();
      };
      if (signal.aborted || this.#connection?.destroyed !== false) return resolve();
      signal.addEventListener("abort", done);
      this.#connection?.once("close", done);
    });
  }

  /** Call as the new holder. Until then, a dead socket is the evidence that other standbys need. */
  removeDead(): void {
    for (const name of this.#refused) O.tryCatch(() => fs.unlinkSync(`${this.#directory}/${name}`));
  }

  disconnect(): void {
    this.#connection?.destroy();
    this.#connection = undefined;
  }

  /** Any other file refuses connections too, so a user's file with such a name would be deleted as a dead socket. */
  #isSocket(name: string): boolean {
    return SOCKET_NAME.test(name) &&
      fs.lstatSync(`${this.#directory}/${name}`, { throwIfNoEntry: false })?.isSocket() === true;
  }

  #connect(address: string | undefined): Promise<RivalSocket["state"]> {
    return new Promise((resolve, reject) => {
      if (address === undefined) return resolve("unknown");
      const connection = net.connect({ path: address }, () => {
        this.#connection = connection.resume();
        resolve("listening");
      });
      connection.on("error", (error) => {
        const { code } = Object(error);
        if (isConnectShortage(error)) reject(error); // "unknown" would let the note's expiry decide
        else if (code === "EAGAIN") resolve("listening"); // the queue of a blocked holder may be full
        else resolve(code === "ECONNREFUSED" ? "refused" : "unknown");
      });
    });
  }
}
