import { assertEquals, assertRejects } from "@std/assert";
import { describe, it } from "@std/testing/bdd";
import * as E from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import { SimulatedClock } from "../../../effects/base/clock/simulated_clock.ts";
import { wait } from "../../../effects/base/clock/clock.ts";
import { silentLogger } from "../../../effects/base/logging/logger.ts";
import { reasonOf } from "../../../effects/base/problem.ts";
import { seededRandom } from "../../../effects/base/random/random.ts";
import { DEFAULT_LIMITS } from "../../../effects/runtime/transport/limits.ts";
import { probe } from "../../../effects/runtime/transport/tcp/probe.ts";
import { dialFirst, resolver } from "../../../effects/runtime/transport/tcp/resolver.ts";
import type { Socket } from "../../../effects/runtime/transport/tcp/socket.ts";
import { DialedConnection } from "../../../effects/runtime/transport/tcp/dialed_connection.ts";
import { newContext } from "../../../effects/runtime/transport/tcp/transport_context.ts";
import type { TransportHandler } from "../../../effects/runtime/transport/transport.ts";

const { signal } = new AbortController();

describe("name resolution", () => {
  it("does not count towards the handshake timeout", async () => {
    const clock = new SimulatedClock();
    const local = { cluster: "", id: 1, incarnation: "", address: O.none, random: seededRandom(1) };
    const context = newContext({ ...local, clock, logger: silentLogger }, {} as TransportHandler, DEFAULT_LIMITS);
    const network = () => ({
      resolve: resolver(clock, () => wait(12_000, clock).then(() => ["10.0.0.2"])),
      dial: (address: string) => Promise.reject(new Error(`dialed ${address}`)),
    });
    const target = { id: 2, address: "db2:7001", kind: "messages", network: network() } as const;
    const { answered } = new DialedConnection(context, target, () => assertEquals(0, 1) as never);
    assertEquals(
      await clock.waitFor(answered),
      E.left({ refused: false, isGone: false, reason: "dialed 10.0.0.2:7001" }),
    );
    const probed = probe(context, network(), { address: "db2:7001", payload: "", closing: signal });
    assertEquals(await clock.waitFor(probed), E.left("dialed 10.0.0.2:7001"));
  });

  it("shares a slow lookup, and uses the previous answer meanwhile", async () => {
    const clock = new SimulatedClock();
    let lookups = 0;
    const resolve = resolver(clock, () => wait(5_000, clock).then(() => [`10.0.0.${++lookups}`]));
    const both = await clock.waitFor(Promise.all([resolve("db:1", signal), resolve("db:2", signal)]));
    assertEquals(both, [["10.0.0.1:1"], ["10.0.0.1:2"]]);
    assertEquals([await clock.waitFor(resolve("db:1", signal)), clock.now()], [["10.0.0.1:1"], 5_500]);
    await clock.advance(5_000);
    assertEquals(await clock.waitFor(resolve("db:1", signal)), ["10.0.0.2:1"]);
  });

  it("survives an outage of the name servers, but forgets a deleted name", async () => {
    const codes = [null, "EAI_AGAIN", "ENOTFOUND", "EAI_AGAIN"];
    const logged: unknown[] = [];
    const resolve = resolver(new SimulatedClock(), () => {
      const code = codes.shift();
      return code ? Promise.reject(Object.assign(new Error(code), { code })) : Promise.resolve(["::1"]);
    }, { log: (level, _, fields) => void logged.push([level, fields]) });
    assertEquals([await resolve("db:1", signal), await resolve("db:1", signal)], [["[::1]:1"], ["[::1]:1"]]);
    await assertRejects(() => resolve("db:1", signal), Error, "ENOTFOUND");
    await assertRejects(() => resolve("db:1", signal), Error, "EAI_AGAIN");
    assertEquals(logged, [["warn", { hostname: "db" }]]);
  });
});

describe("a name with several addresses", () => {
  const dial = (address: string, _id: number, signal: AbortSignal): Promise<Socket> =>
    new Promise((resolve, reject) => {
      if (address === "open") resolve({ remote: address } as Socket);
      else if (address === "silent") signal.addEventListener("abort", () => reject(new Error("aborted")));
      else reject(new Error(`${address} refused`));
    });

  it("is reached although the first ones are dead", async () => {
    const clock = new SimulatedClock();
    const socket = await clock.waitFor(
      dialFirst({ dial }, { addresses: ["silent", "a", "open"], id: 2 }, clock, signal),
    );
    assertEquals([socket.remote, clock.now()], ["open", 250]);
  });

  it("reports the error of each", async () => {
    const failed = dialFirst({ dial }, { addresses: ["a", "b"], id: 2 }, new SimulatedClock(), signal);
    assertEquals(await failed.catch(reasonOf), "a refused; b refused");
  });
});
