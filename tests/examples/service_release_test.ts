// Compiles the programs of docs/guides/service.md, and runs them as real processes.
import { assert, assertEquals, assertGreater, assertMatch, assertStringIncludes } from "@std/assert";
import { linesOf } from "../support/lines.ts";
import { freeAddresses } from "../support/ports.ts";
import { runProcess, spawnProcess } from "../support/process.ts";
import { RELEASE, releaseTest, runsReleaseTests, testsIf } from "../support/tiers.ts";
import { waitFor } from "../support/wait.ts";
import { bundleForNode, CONFIG, hasNode, IDS, serviceCluster, succeed } from "./service_cluster.ts";
import { saveServiceGuide } from "./service_guide.ts";
import { showsOutput } from "./terminal.ts";

const bidOn = (lot: number, amount: unknown): string => `/bid?lot=${lot}&bidder=ann&amount=${amount}`;

/** Runs a test file in Deno and Node. Returns the output of each. */
async function runTests(cwd: string, file: string, expectedCode: number): Promise<string[]> {
  const commands = [[Deno.execPath(), "test", "-R", CONFIG, "--no-check", file]];
  if (await hasNode()) commands.push(["node", "--test", await bundleForNode(cwd, file)]);
  return await Promise.all(commands.map(async ([program, ...args]) => {
    const { code, stderr, stdout } = await runProcess(program, args, { cwd });
    assertEquals(code, expectedCode, stdout + stderr);
    return stdout + stderr;
  }));
}

// The landing tier checks these files in tests/installing/jsr_test.ts, together with the other programs of the manual.
releaseTest("the service guide and its later releases are strict TypeScript", async () => {
  const cwd = saveServiceGuide();
  await succeed(cwd, Deno.execPath(), "check", CONFIG, ...Array.from(Deno.readDirSync(cwd), ({ name }) => name));
});

releaseTest(
  "the service guide's servers retry, push changes, upgrade, notify and restore, in Deno and Node",
  async () => {
    const cluster = await serviceCluster();
    const { clients, cwd, get, monitors, peers, post, raftfold, start, stop } = cluster;
    // A read of a missing lot shows the whole state.
    const third = Deno.readTextFileSync(`${cwd}/auction3.ts`);
    Deno.writeTextFileSync(`${cwd}/auction3.ts`, third.replace("state.lots[lot] ?? null", "state.lots[lot] ?? state"));
    await Promise.all(IDS.map((id) => start(id, "server.ts")));
    const lot = await post(1, "/open?seconds=600");
    const watches = clients.map((port) => watchAmounts(port, lot));
    for (const watch of watches) assertEquals((await watch.next()).value, 0);
    for (const id of IDS) assertEquals(await post(id, bidOn(lot, 5)), "accepted");
    for (const watch of watches) assertEquals((await watch.next()).value, 5);
    for (const watch of watches) await watch.return();
    assertEquals(await post(3, bidOn(lot, 5), "another key"), "too low");
    assertEquals((await post(3, bidOn(lot, "much"))).reason, "InvalidRequest");
    const ended = await post(3, "/open?seconds=0");
    assertEquals(await post(2, bidOn(ended, 5)), "closed");
    assertGreater((await get(3, lot)).endsAt, Date.now());

    await succeed(cwd, "cp", "-r", "data/1", "copy");
    for (const output of await runTests(cwd, "release_test.ts", 0)) {
      assertMatch(output, /1 passed|pass 1/);
      assertEquals(output.match(/raftfold:.*/g), null); // a warning
    }
    for (const id of IDS) {
      assertEquals((await get(id, lot)).price, undefined);
      await stop(id);
      assertEquals(await post(id % 3 + 1, bidOn(lot, 10 + id)), "accepted");
      await start(id, "server2.ts");
    }
    let opened = 0;
    await waitFor(
      "the switch",
      async () => (await get(1, await post(1, "/open?seconds=600", `open ${++opened}`))).price === 10,
    );
    await post(1, bidOn(lot, 20));
    for (const id of IDS) assertEquals((await get(id, lot)).price, 20);

    await raftfold(`backup auction.backup --http localhost:${monitors[2]} --token-file secrets/token`);
    await Promise.all(IDS.map(stop));
    await Deno.remove(`${cwd}/data`, { recursive: true });
    const members = IDS.map((id) => `${id}=127.0.0.1:${peers[id - 1]}`).join();
    await Promise.all(
      IDS.map((id) =>
        raftfold(`restore auction.backup --new-cluster --id ${id} --cluster ${members} --data data/${id}`)
      ),
    );

    // The billing service fails at first, so the sale must be sent again.
    const sales: (readonly [string | null, number])[] = [];
    await using billing = Deno.serve({ hostname: "127.0.0.1", port: 0, onListen() {} }, async (request) => {
      sales.push([request.headers.get("idempotency-key"), (await request.json()).price]);
      return new Response(null, { status: sales.length === 1 ? 500 : 200 });
    });
    await Promise.all(
      IDS.map((id) => start(id, "server3.ts", { BILLING_URL: `http://127.0.0.1:${billing.addr.port}` })),
    );
    assertEquals((await get(2, lot)).price, 20);
    let attempts = 0;
    const sold = await waitFor("a bid before the lot's end", async () => {
      const brief = await post(1, "/open?seconds=1", `brief ${++attempts}`);
      return await post(1, bidOn(brief, 17)) === "accepted" && brief;
    });
    await waitFor("the delivery", async () => sales.length >= 2 && (await get(3, 0)).unsent.length === 0);
    assertEquals(sales.slice(0, 2), [[`lot-${sold}`, 17], [`lot-${sold}`, 17]]);
    assertEquals((await get(3, 0)).lots[sold], undefined);
    await Promise.all(IDS.map(stop));
  },
);

releaseTest(
  "the service guide's mistake stops the nodes, fails its test, and is repaired with the printed variable",
  async () => {
    const { cwd, get, launch, logs, post, start, stop } = await serviceCluster((server) =>
      server.replace("stateMachine: ", "integrityCheckMs: 1_200, $&") // shortens the waits
    );
    const correct = Deno.readTextFileSync(`${cwd}/auction.ts`);
    // The nodes may apply a command in the same millisecond, but not at the same moment of their own lives.
    Deno.writeTextFileSync(`${cwd}/auction.ts`, correct.replace("command.time +", "Date.now() + performance.now() +"));
    const servers = await Promise.all(IDS.map((id) => launch(id, "server.ts")));
    const lot = await post(1, "/open?seconds=600", "open");
    for (const server of servers) assertEquals((await server.exited).code, 1);
    await succeed(cwd, "cp", "-r", "data/1", "incident");
    const [shown] = Deno.readTextFileSync("docs/guides/service.md").match(/^The machine fails at.*?(?=^```)/ms)!;
    for (const output of await runTests(cwd, "incident_test.ts", 1)) {
      // Each test runner indents the error, and puts its name before it.
      assert(
        showsOutput(
          shown.trim().split("\n").map((line) => `…${line.trim()}`),
          output.replaceAll(" and performance.now()", ""),
        ),
        output,
      );
    }
    Deno.writeTextFileSync(`${cwd}/auction.ts`, correct);
    await runTests(cwd, "incident_test.ts", 0);

    assertEquals((await (await launch(1, "server.ts")).exited).code, 1);
    const [, value] = /restart all nodes with RAFTFOLD_KEEP_STATE=(\S+)/.exec(logs[1].join("\n")) ?? [];
    await Promise.all(IDS.map((id) => start(id, "server.ts", { RAFTFOLD_KEEP_STATE: value })));
    assertEquals(await post(1, "/open?seconds=600", "open"), lot);
    for (const id of IDS) assertEquals(await get(id, lot), await get(1, lot));
    await Promise.all(IDS.map(stop));
  },
);

// nginx has no `--version`, which `find` needs.
const hasNginx = runsReleaseTests && await runProcess("nginx", ["-v"]).then(({ success }) => success, () => false);

testsIf(hasNginx, RELEASE)("the service guide's changes pass nginx, and resume after a restart", async () => {
  const { clients, cwd, post, start, stop } = await serviceCluster();
  await Promise.all(IDS.map((id) => start(id, "server.ts")));
  const lot = await post(1, "/open?seconds=600");
  const [proxy] = freeAddresses(1);
  const temporary = ["client_body", "proxy", "fastcgi", "uwsgi", "scgi"].map((use) =>
    `${use}_temp_path ${cwd}/${use};`
  );
  Deno.writeTextFileSync(
    `${cwd}/nginx.conf`,
    `daemon off; master_process off; pid ${cwd}/nginx.pid; events {}
    http { ${temporary.join(" ")} access_log ${cwd}/access.log;
      server { listen ${proxy}; location / { proxy_pass http://127.0.0.1:${clients[0]}; } } }`,
  );
  const nginx = spawnProcess("nginx", ["-p", cwd, "-e", `${cwd}/error.log`, "-c", `${cwd}/nginx.conf`]);
  Deno.writeTextFileSync(
    `${cwd}/browser.ts`,
    `import { follow } from "./follow.ts";
    follow("http://${proxy}/changes?lot=${lot}", (lot) => Deno.writeTextFileSync("shown", JSON.stringify(lot)));`,
  );
  Deno.writeTextFileSync(`${cwd}/shown`, "");
  const browser = spawnProcess(Deno.execPath(), ["run", "-A", CONFIG, "browser.ts"], { cwd });
  const until = (file: string, text: string) =>
    waitFor(`${text} in ${file}`, () => Deno.readTextFileSync(`${cwd}/${file}`).includes(text));
  await until("shown", '"amount":0');
  await post(2, bidOn(lot, 5));
  await until("shown", '"amount":5');
  await stop(1);
  await until("access.log", " 502 ");
  await post(2, bidOn(lot, 6));
  await start(1, "server.ts");
  await until("shown", '"amount":6');
  for (const child of [browser, nginx]) child.kill("SIGKILL");
  await Promise.all([browser.status, nginx.status]);
  await Promise.all(IDS.map(stop));
});

async function* watchAmounts(port: number, lot: number): AsyncGenerator<number, void> {
  const { body, headers } = await fetch(`http://127.0.0.1:${port}/changes?lot=${lot}`);
  assertStringIncludes(headers.get("x-accel-buffering") ?? "", "no");
  for await (const line of linesOf(body!)) {
    if (line !== "") yield JSON.parse(line.slice("data: ".length)).amount;
  }
}

releaseTest("the service guide's release is held, rolled back, switched and undone", async () => {
  const { get, monitors, post, raftfold, start, stop } = await serviceCluster();
  const deploy = async (server: string): Promise<void> => {
    for (const id of IDS) {
      await stop(id);
      await start(id, server);
    }
  };
  const release = () => raftfold(`release --http localhost:${monitors[1]} --token-file secrets/token`);
  await Promise.all(IDS.map((id) => start(id, "server.ts")));
  const lot = await post(1, "/open?seconds=600");
  for (const [amount, server] of ["held2.ts", "server.ts", "held2.ts"].entries()) {
    await deploy(server);
    assertEquals(await post(1, bidOn(lot, amount + 1), server + amount), "accepted");
    assertEquals((await get(3, lot)).amount, amount + 1);
  }
  await release();
  assertEquals((await get(3, lot)).price, 3);
  await deploy("held3.ts");
  await release();
  assertEquals((await get(3, lot)).amount, 3);
  await Promise.all(IDS.map(stop));
});
