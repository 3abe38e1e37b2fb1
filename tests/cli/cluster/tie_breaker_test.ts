import { assertEquals, assertGreater, assertMatch, assertStringIncludes } from "@std/assert";
import { fileURLToPath } from "node:url";
import { main } from "../../../effects/cli.ts";
import { memoryStorage, replicate, silentLogger } from "../../../effects/mod.ts";
import { certificateName } from "../../../effects/runtime/transport/tls/certificate.ts";
import { releaseTest } from "../../support/tiers.ts";
import { freeAddresses } from "../../support/ports.ts";
import { makeAuthority, makeCertificate } from "../../runtime/transport/certificates.ts";
import { CapturedOutput } from "../captured_output.ts";
import { tempDirectory } from "../../support/directory.ts";
import { spawnProcess } from "../../support/process.ts";

const ROOT = new URL("../../../", import.meta.url);

Deno.test("tie-breaker explains conflicting options and exits with 2", async () => {
  const mistakes: readonly (readonly [string, string])[] = [
    ["", "Either --id or --address is required"],
    ["--id 3 --tls-ca ca.pem", "must be given together"],
    ["--id 3 --expect 3", "Cannot use --expect with --id"],
    ["--id 4 --join", "--join requires --id and --address"],
    ["--id 3 --token-file token", "require --monitor"],
    ["--id 3 --monitor 0.0.0.0:9001", "anyone could download the data"],
    ["--id 3 --monitor 127.0.0.1:9001 --monitor-tls-key key.pem", "must both be given"],
  ];
  for (const [flags, message] of mistakes) {
    const output = new CapturedOutput();
    const args = `tie-breaker --cluster 127.0.0.1:1,127.0.0.1:2,127.0.0.1:3 --data unused ${flags}`.trim().split(" ");
    assertEquals([await main(args, output), output.lines], [2, []], flags);
    assertStringIncludes(output.errors.join("\n"), message);
  }
});

releaseTest("a job on two servers and a tie-breaker with TLS survives the loss of its server", async () => {
  await using stack = new AsyncDisposableStack();
  const directory = tempDirectory();
  const [monitor, ...cluster] = freeAddresses(4);
  const authority = makeAuthority("test");
  const tlsOf = (id: number) => ({ ca: authority.pem, ...makeCertificate(authority, [certificateName(id)]) });
  const { ca, cert, key } = tlsOf(3);
  const files = Object.entries({ "tls-ca": ca, "tls-cert": cert, "tls-key": key, "token-file": "secret" });
  for (const [name, text] of files) Deno.writeTextFileSync(`${directory}/${name}`, text);
  const child = spawnProcess(Deno.execPath(), [
    ...["run", "-A", fileURLToPath(new URL("effects/cli.ts", ROOT)), "tie-breaker", "--log-level=error"],
    ...["--id=3", `--cluster=${cluster}`, `--data=${directory}/data`, `--monitor=${monitor}`],
    ...files.map(([name]) => `--${name}=${directory}/${name}`),
  ], { stdout: "piped" });
  stack.use(child);
  const reader = child.stdout.pipeThrough(new TextDecoderStream()).getReader();
  stack.defer(() => reader.cancel());
  assertEquals(JSON.parse((await reader.read()).value ?? "null"), { ready: true, id: 3, peer: cluster[2] });

  type Run = { readonly id: number; readonly fence: number; readonly count: number };
  let started = Promise.withResolvers<Run>();
  const servers = await Promise.all([1, 2].map(async (id) => {
    const options = { id, cluster, tls: tlsOf(id), storage: memoryStorage(), logger: silentLogger };
    return stack.use(
      await replicate(options, (count: number, by: number) => count + by, 0, async (_signal, fence, store) => {
        started.resolve({ id, fence, count: await store.dispatch(1) });
      }),
    );
  }));
  const first = await started.promise;
  started = Promise.withResolvers();
  await servers[first.id - 1].close();
  const second = await started.promise;
  assertGreater(second.count, first.count);
  assertGreater(second.fence, first.fence);

  const output = new CapturedOutput();
  await main(["status", monitor, `--token-file=${directory}/token-file`], output);
  assertMatch(output.lines.join("\n"), /^3 .*\(tie-breaker\)/m);
  if (Deno.build.os === "windows") return; // any signal kills the process there
  child.kill("SIGTERM");
  assertEquals((await child.status).code, 0);
});
