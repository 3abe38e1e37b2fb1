// A rollout of a machine whose commands have a Standard Schema, which drops unknown fields and adds defaults.
import { assertEquals } from "@std/assert";
import { z } from "zod";
import * as raft from "../../../../effects/mod.ts";
import { Billing } from "./billing.ts";

const Charge = z.object({ cents: z.number() });

const FIRST = raft.defineMachine({
  version: 1,
  initial: 0,
  commandCodec: raft.valueCodec(Charge),
  apply: (sum: number, { cents }) => [sum + cents, sum + cents],
});

const SECOND = raft.defineMachine({
  version: 2,
  previous: FIRST,
  commandCodec: raft.valueCodec(Charge.extend({ dryRun: z.boolean().default(false) })),
  apply: (sum: number, { cents, dryRun }) => [dryRun ? sum : sum + cents, sum + cents],
});

Deno.test("old and new nodes reject a new field only if the caller gives it, also for a remote client", async () => {
  await using billing = await Billing.running(FIRST);
  await billing.deploy(SECOND, [1]);
  const codecs = [raft.stateMachineOf(SECOND).codec, raft.stateMachineOf(FIRST).codec];
  const outcomes = [];
  for (const at of [1, 2]) {
    const options = { codec: codecs[at - 1], clock: billing.clock, insecure: true };
    const handler = raft.clientHandler(billing.node(at) as never, options as never);
    for (const command of [{ cents: 1 }, { cents: 1, dryRun: true }]) {
      const init = { method: "POST", body: JSON.stringify(command), headers: { "content-type": "application/json" } };
      const response = await billing.wait(handler(new Request("http://localhost/propose", init)));
      const body = await response.json();
      outcomes.push(body.error?.reason ?? body, `${await billing.send(command, { at })}`.split(":")[0]);
    }
  }
  assertEquals(outcomes, [1, "2", "NotReleased", "NotReleased", 3, "4", "NotReleased", "NotReleased"]);
});
