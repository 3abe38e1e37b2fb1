import { assertEquals } from "@std/assert";
import * as O from "fp-ts/lib/Option.js";
import { systemClock } from "../../../effects/base/clock/clock.ts";
import { silentLogger } from "../../../effects/base/logging/logger.ts";
import { bearer } from "../../../effects/runtime/http/bearer.ts";
import { isAuthorized, isSameSecret, loadToken } from "../../../effects/runtime/http/token.ts";
import { left, right } from "../../support/either.ts";

Deno.test("isSameSecret() accepts only an identical secret", () => {
  for (const [given, secret] of [["a", "b"], ["", "a"], ["a", ""], ["ab", "a"], ["a", "ab"], ["é", "e"], ["", ""]]) {
    assertEquals(isSameSecret(given, secret), false, `${given} ${secret}`);
  }
  assertEquals(isSameSecret("grün", "grün"), true);
});

Deno.test("isAuthorized() requires the case-insensitive bearer scheme and the whole token", () => {
  for (const header of ["Bearer secret", "bearer secret", "BEARER   secret "]) {
    assertEquals(isAuthorized(header, "secret"), true, header);
  }
  for (
    const header of [
      null,
      "",
      "secret",
      "Basic secret",
      "Bearer",
      "Bearer ",
      "Bearer secret x",
      "Bearer secre",
      "Bearersecret",
    ]
  ) {
    assertEquals(isAuthorized(header, "secret"), false, String(header));
  }
  assertEquals(isAuthorized("Bearer ", ""), false);
});

Deno.test("isAuthorized() accepts tokens with spaces and non-ASCII characters", () => {
  for (const token of ["two words", "two  blanks", "grün", "пароль"]) {
    assertEquals(isAuthorized(bearer(token), token), true, token);
    assertEquals(isAuthorized(bearer(token), token.slice(1)), false, token);
  }
  assertEquals(isAuthorized("Bearer grün", "grün"), true);
});

Deno.test("a token is loaded without the line end that echo leaves, and a blank one is refused", () => {
  assertEquals(right(loadToken("abc\n", systemClock, silentLogger))(), O.some("abc"));
  assertEquals(
    left(loadToken(" \n", systemClock, silentLogger)).message,
    "Cannot load the token: `token` must not be empty.",
  );
});
