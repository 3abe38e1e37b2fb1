/**
 * Runs `deno test` with the given arguments on the real `@std` packages from JSR, by leaving out the import map's
 * scopes, which select the offline stand-ins.
 *
 * @module
 */
import map from "../../import_map.json" with { type: "json" };

const directory = await Deno.makeTempDir();
try {
  await Deno.writeTextFile(`${directory}/import_map.json`, JSON.stringify({ imports: map.imports }));
  // A copy pins the npm packages and lets Deno add the JSR ones.
  await Deno.copyFile("deno.lock", `${directory}/deno.lock`);
  const flags = [`--import-map=${directory}/import_map.json`, `--lock=${directory}/deno.lock`, "--frozen=false"];
  const args = ["test", ...flags, "--preload=./tests/guard.ts", ...Deno.args];
  Deno.exitCode = (await new Deno.Command(Deno.execPath(), { args }).spawn().status).code;
} finally {
  await Deno.remove(directory, { recursive: true });
}
