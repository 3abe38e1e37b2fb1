// A world with real sockets on loopback. Its simulated clock advances in small steps between turns of the event loop, so when
// a busy machine stalls the program, the clock stalls too.
import { assert } from "@std/assert";
import { setTimeout as delay } from "node:timers/promises";
import * as raft from "../../../mod.ts";
import { freeAddresses } from "../../support/ports.ts";
import { IDS, World } from "./process_world.ts";

/** A wait begins with short steps. If it lasts, it is waiting for a timer, and long steps save CPU time. */
const [SHORT_STEP_MS, LONG_STEP_MS, SHORT_STEPS] = [5, 20, 40];

/** The limit of every wait in real time. Only a failing program reaches it. */
const REAL_TIMEOUT_MS = 60_000;

export class SocketWorld extends World {
  readonly #addresses = freeAddresses(IDS.length);

  override environment(id: number) {
    return { ...super.environment(id), transport: raft.tcpTransport({ listen: this.#addresses[id - 1] }) };
  }

  override member(id: number) {
    return { ...super.member(id), cluster: [...this.#addresses] };
  }

  override async until(condition: () => boolean, ms = Infinity): Promise<void> {
    const [end, realEnd] = [this.clock.now() + ms, performance.now() + REAL_TIMEOUT_MS];
    for (let steps = 0;; steps++) {
      if (await this.clock.runUntil(condition, steps < SHORT_STEPS ? SHORT_STEP_MS : LONG_STEP_MS)) return;
      assert(
        this.clock.now() < end && performance.now() < realEnd,
        `Timed out: ${condition}\n${this.errors().join("\n")}`,
      );
      await delay(1);
    }
  }

  override async wait<A>(promise: Promise<A>, ms?: number): Promise<A> {
    let isSettled = false;
    promise.finally(() => isSettled = true).catch(() => {});
    await this.until(() => isSettled, ms);
    return promise;
  }
}
