import { assertEquals } from "@std/assert";
import plugin from "./habits.ts";

function rulesBrokenBy(code: string, path = "effects/a.ts"): string[] {
  return Deno.lint.runPlugin(plugin, `${import.meta.dirname}/../../${path}`, code).map(({ id }) => id);
}

Deno.test("the linter rejects compressed code in core/ and effects/", () => {
  for (
    const [code, rule] of [
      ["const [a, b] = [1, 2];", "no-packed-bindings"],
      ["for (let [i, j] = [0, 9];;);", "no-packed-bindings"],
      ["[this.a, this.b] = [a, b];", "no-packed-bindings"],
      ["f({ ...{ a, b }, c });", "no-spread-literal"],
      ["f(`one ${\n  two\n} three`);", "no-broken-template"],
      ["f(`one ${g(\n  two,\n)}`);", "no-broken-template"],
      ["map.set(key, value = create());", "no-hidden-effect"],
      ["for (;;) f(a = 1);", "no-hidden-effect"],
      ["f(() => (g(), true));", "no-hidden-effect"],
      ["f(() => void (a && g()));", "no-hidden-effect"],
      ["a ? f() : g();", "no-hidden-effect"],
      ["function f() { return void g(); }", "no-hidden-effect"],
      ["f(a ? 1 : b ? 2 : 3);", "no-deep-conditional"],
      ["const n = a ? (b ? 1 : 2) : 3;", "no-deep-conditional"],
      ["const n = a ? 1 : b ? 2 : c ? 3 : 4;", "no-deep-conditional"],
      ["orThrow(await open()());", "no-unwrapped-task"],
    ]
  ) {
    assertEquals(rulesBrokenBy(code), [`habits/${rule}`], code);
    assertEquals(rulesBrokenBy(code, "core/a.ts"), [`habits/${rule}`], code);
  }
});

Deno.test("the linter allows destructuring, swaps, conditional fields and templates of several lines", () => {
  for (
    const code of [
      "const [a, b] = pair;",
      "const n = a ? 1 : b ? 2 : 3;",
      "f(cache ??= create());",
      "while ((match = pattern.exec(text)) !== null) f(match);",
      "const [first] = [...set];",
      "[a[i], a[j]] = [a[j], a[i]];",
      "f({ ...(given && { a }), ...(given ? { b } : {}) });",
      "f(`one\n${two}\nthree`);",
    ]
  ) assertEquals(rulesBrokenBy(code), [], code);
});
