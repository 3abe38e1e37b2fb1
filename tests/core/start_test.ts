import { assertEquals } from "@std/assert";
import * as E from "fp-ts/lib/Either.js";
import { bootstrap, DEFAULT_OPTIONS } from "../../core/mod.ts";

Deno.test("an invalid id among the first voters is reported as such, wherever it stands", () => {
  for (const id of [0, -1, 1.5, NaN]) {
    for (const voters of [[id], [id, 1, 2], [1, id, 2], [1, 2, id]]) {
      assertEquals(
        bootstrap({ id: 1, options: DEFAULT_OPTIONS }, voters),
        E.left({ type: "InvalidConfiguration", error: "InvalidId" }),
      );
    }
  }
});
