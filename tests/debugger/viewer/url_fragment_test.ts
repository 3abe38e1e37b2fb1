import { assertEquals, assertThrows } from "@std/assert";
import { formatFragment, parseFragment } from "../../../effects/debugger/viewer/page/url_fragment.ts";

const PLAIN = { step: 3806, at: null, forks: [], branch: 0, test: 0 };
const PLACE = { node: 4, run: 1, step: 812 };

Deno.test("a link holds the step's number in the timeline and in its node's run, the test and the forks", () => {
  const forks = [{ parent: 0, at: PLACE, insert: null }, {
    parent: 1,
    at: null,
    insert: { node: 2, json: '{"a":"&+"}' },
  }];
  const links = [
    ["#step=3806", PLAIN],
    ["#step=3806&at=4.1.812&test=2", { ...PLAIN, at: PLACE, test: 2 }],
    ["#step=3806&fork=0:4.1.812&fork=1::2:%7B%22a%22%3A%22%26%2B%22%7D&on=2", { ...PLAIN, forks, branch: 2 }],
  ] as const;
  for (const [hash, address] of links) {
    assertEquals(parseFragment(hash), address);
    assertEquals(formatFragment(address), hash);
  }
  assertEquals(parseFragment("at=4.1.812&step=3806&more"), { ...PLAIN, at: PLACE });
  for (const hash of ["", "#", "#at=4.1.812"]) assertEquals(parseFragment(hash), null, hash);
});

Deno.test("an invalid field rejects the link", () => {
  const steps = ["", "x", "-1", "1.5", "1e99"];
  const positions = ["4", "4.1", "4.1.x", "4.1.2.3", "4.1.99999999999999999999"].map((at) => `3&at=${at}`);
  const forks = ["3&on=1", "3&fork=1:4.1.2", "3&fork=0", `3${"&fork=0:4.1.2".repeat(51)}`];
  for (const rest of [...steps, ...positions, ...forks]) {
    assertThrows(() => parseFragment(`#step=${rest}`), Error, "", rest);
  }
});
