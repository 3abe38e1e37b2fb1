// A server on fake sockets.
import { Acceptor } from "../../../effects/kv/redis/server.ts";
import type { RespServerOptions } from "../../../effects/kv/redis/mod.ts";
import type { Clock } from "../../../effects/base/clock/clock.ts";
import { FakeNode } from "../fake_node.ts";
import { FakeListener, FakeSocket } from "./fake_socket.ts";
import { MemoryLogger, turn } from "./test_client.ts";

/** A clock whose timers a test fires. */
class TimerClock implements Clock {
  readonly timers = new Set<() => void>();
  time = 0;
  now = (): number => this.time;
  after(_: number, callback: () => void): () => void {
    const timer = (): void => {
      this.timers.delete(timer);
      callback();
    };
    this.timers.add(timer);
    return () => void this.timers.delete(timer);
  }
  soon(callback: () => void): void {
    void turn().then(callback);
  }
  /** Fires every pending timer. */
  fire(): void {
    for (const timer of [...this.timers]) timer();
  }
}

export class Setup {
  readonly node = new FakeNode();
  readonly clock = new TimerClock();
  readonly listener = new FakeListener();
  readonly journal = new MemoryLogger();
  readonly server: Acceptor;

  constructor(options: Partial<RespServerOptions> = {}) {
    const { node, clock, journal: logger } = this;
    this.server = new Acceptor(this.listener, { listen: "", node, clock, logger, ...options });
  }

  async connect(socket = new FakeSocket()): Promise<FakeSocket> {
    this.listener.give(socket);
    await settle();
    return socket;
  }
}

/** Waits until pending callbacks have run. */
export async function settle(): Promise<void> {
  for (let i = 0; i < 20; i++) await turn();
}

/** Sends `input` and returns the replies. */
export async function ask(socket: FakeSocket, input: string): Promise<string> {
  socket.writes.length = 0;
  socket.give(input.replaceAll("\n", "\r\n"));
  await settle();
  return take(socket);
}

export function take(socket: FakeSocket): string {
  return socket.writes.splice(0).join("").replaceAll("\r\n", " ").trimEnd();
}
