import { assertEquals } from "@std/assert";
import { formatFragment, parseFragment } from "../../../effects/debugger/viewer/page/url_fragment.ts";

Deno.test("a link holds the step's number in the timeline and in its node's run", () => {
  for (
    const [hash, address] of [
      ["#step=3806", { step: 3806, at: null }],
      ["#step=3806&at=4.1.812", { step: 3806, at: { node: 4, run: 1, step: 812 } }],
    ] as const
  ) {
    assertEquals(parseFragment(hash), address);
    assertEquals(formatFragment(address), hash);
  }
  assertEquals(parseFragment("at=4.1.812&step=7&more"), { step: 7, at: { node: 4, run: 1, step: 812 } });
});

Deno.test("an invalid step rejects the link, and an invalid position is ignored", () => {
  for (const hash of ["", "#", "#step=", "#step=x", "#step=-1", "#step=1.5", "#step=1e99", "#at=4.1.812"]) {
    assertEquals(parseFragment(hash), hash === "#step=" ? { step: 0, at: null } : null, hash);
  }
  for (const at of ["", "4", "4.1", "4.1.x", "4.1.2.3", "4.1.99999999999999999999"]) {
    assertEquals(parseFragment(`#step=3&at=${at}`), { step: 3, at: null }, at);
  }
});
