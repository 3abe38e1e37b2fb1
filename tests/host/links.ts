// A model of real links between the hosts of a `HostCluster`: each direction carries one message at a time.
import { Buffer } from "node:buffer";
import type { HostCluster } from "./host_cluster.ts";

export interface LinkOptions {
  readonly megabits: number;
  readonly latencyMs?: readonly [min: number, max: number];
  /** The shares of messages that are lost after they have used the link, and that arrive twice. */
  readonly loss?: number;
  readonly copies?: number;
  /** A message is dropped while this many bytes wait for the link. */
  readonly queueBytes?: number;
  /** Whether all messages of one sender share one link. */
  readonly isUplinkShared?: boolean;
}

/** Returns the traffic so far, which changes as the cluster runs. No link carries anything before `pausedUntil`. */
export function connect(cluster: HostCluster, options: LinkOptions) {
  const { copies = 0, latencyMs: [min, max] = [5, 8], loss = 0, megabits, queueBytes = Infinity } = options;
  const { clock, random } = cluster;
  const bytesPerMs = 125 * megabits;
  const freeAt = new Map<string, number>();
  const traffic = { bytes: 0, largest: 0, parts: 0, pausedUntil: 0 };
  cluster.delaysOf = (message) => {
    cluster.sent.length = cluster.writes.length = 0;
    const bytes = Buffer.byteLength(JSON.stringify(message));
    traffic.bytes += bytes;
    traffic.largest = Math.max(traffic.largest, bytes);
    if (message.type === "Part") traffic.parts++;
    const link = options.isUplinkShared ? `${message.from}` : `${message.from} ${message.to}`;
    const startsAt = Math.max(freeAt.get(link) ?? 0, clock.now(), traffic.pausedUntil);
    if ((startsAt - clock.now()) * bytesPerMs > queueBytes) return [];
    freeAt.set(link, startsAt + bytes / bytesPerMs);
    const delay = () => freeAt.get(link)! - clock.now() + min + (max - min) * random.next();
    if (random.next() < loss) return [];
    return random.next() < copies ? [delay(), delay()] : [delay()];
  };
  return traffic;
}
