/** One configuration for every node: environment variables, discovery and late DNS names. */
import { assertEquals, assertMatch, assertObjectMatch, assertStringIncludes } from "@std/assert";
import { Command } from "commander";
import * as E from "fp-ts/lib/Either.js";
import * as TE from "fp-ts/lib/TaskEither.js";
import { extractError } from "../../../effects/cli/cluster/child_node.ts";
import { serveCommand } from "../../../effects/cli/cluster/cluster_commands.ts";
import { serveOptions } from "../../../effects/cli/cluster/options.ts";
import { settingsOf } from "../../../effects/cli/cluster/serve_settings.ts";
import { command } from "../../../effects/cli/command.ts";
import { envVariableOf, kebabCase, withEnvironment } from "../../../effects/cli/parameter.ts";
import { SimulatedClock } from "../../../effects/base/clock/simulated_clock.ts";
import { silentLogger } from "../../../effects/base/logging/logger.ts";
import { listenWhenResolved } from "../../../effects/runtime/transport/tcp/tcp_transport.ts";
import { left, right } from "../../support/either.ts";
import { RELEASE } from "../../support/tiers.ts";
import { isGranted } from "../../support/permissions.ts";
import { inWorld, read, values, write } from "./world.ts";
import { CapturedOutput } from "../captured_output.ts";
import { describe, it } from "../../support/bdd.ts";

describe("RAFTFOLD_* variables", () => {
  it("override defaults and yield to the command line", async () => {
    const variables: Record<string, string> = {
      RAFTFOLD_DATA: "/data",
      RAFTFOLD_ELECTION_MS: "2000\r",
      RAFTFOLD_STORE: "memory",
      RAFTFOLD_INSECURE: "false",
      RAFTFOLD_LEASE_READS: "1",
      RAFTFOLD_TIMEOUT_MS: "",
    };
    let parsed = {};
    const program = new Command();
    command({
      ...{ name: "serve", summary: "", description: "", examples: [], parameters: serveOptions },
      environment: (name) => variables[name],
      load: () => Promise.resolve((options) => TE.fromIO(() => (parsed = options, 0))),
    }).addTo(program, new CapturedOutput(), () => {});
    await program.parseAsync(["serve", "--store", "sqlite"], { from: "user" });
    assertObjectMatch(parsed, {
      data: "/data",
      electionMs: 2_000,
      store: "sqlite",
      insecure: false,
      leaseReads: true,
      timeoutMs: 5_000,
    });
  });

  it("are named in errors", () => {
    for (const variable of ["RAFTFOLD_INSECURE", "RAFTFOLD_EXPECT", "RAFTFOLD_DISCOVER"]) {
      const result = withEnvironment(serveOptions, { data: "d" }, (name) => name === variable ? "no" : undefined);
      assertStringIncludes(left(result), variable);
    }
  });
});

describe("--discover", () => {
  it("rejects conflicting and incomplete options", () => {
    const error = (given: object) => left(settingsOf(right(serveCommand.parse({ data: "d", ...given })))).message;
    assertMatch(error({ discover: "a:1", id: "1" }), /Cannot use --discover with --id/);
    assertMatch(error({ discover: "a:1" }), /requires --listen/);
    assertMatch(error({ expect: "3" }), /requires --discover/);
    assertMatch(error({ id: "1" }), /--id and --cluster, or --discover/);
  });

  it(
    "bootstraps over TCP and replaces a lost volume",
    RELEASE,
    inWorld(async (world) => {
      const discover = world.cluster(3).replace(/\d=/g, "");
      const start = (i: number, volume: string) =>
        world.start({ discover, listen: discover.split(",")[i], data: world.path(volume), store: "memory" });
      const servers = await Promise.all([0, 1, 2].map((i) => start(i, `volume-${i}`)));
      await write(servers[0], 0, 5);
      await world.stop(servers[2]);
      const replacement = await start(2, "new-volume");
      assertEquals([replacement.node.id, await read(replacement, 5)], [4, values(5)]);
      assertEquals(replacement.node.status().removed, [servers[2].node.id]);
    }),
  );
});

describe("a listen address", () => {
  async function bind(error: string, failsForMs: number): Promise<[boolean, number]> {
    const clock = new SimulatedClock();
    const listener = { address: "kv-0:1", start: () => {}, close: () => Promise.resolve() };
    const listen = () => Promise.resolve(clock.now() < failsForMs ? E.left(error) : E.right(listener));
    const options = { clock, log: silentLogger, resolveTimeoutMs: 10_000 };
    return [
      E.isRight(await clock.waitFor(listenWhenResolved({ listen }, { hostname: "kv-0", port: 1 }, options))),
      clock.now(),
    ];
  }

  it("is retried until its name resolves or the wait times out", async () => {
    assertEquals(await bind("failed to lookup address information", 3_000), [true, 3_000]);
    assertEquals(await bind("getaddrinfo ENOTFOUND kv-0", Infinity), [false, 10_000]);
  });

  it("fails immediately if it is in use", async () => {
    assertEquals(await bind("Address already in use", 3_000), [false, 0]);
  });
});

describe("a child's error", () => {
  it("is reported without stack frames or log lines", () => {
    const stderr = [
      '{"level":"info"}',
      "\x1b[31merror\x1b[0m: Uncaught TypeError: bad URL",
      "    at open (worker.ts:30:5)",
      "",
    ];
    assertEquals(extractError(stderr), "error: Uncaught TypeError: bad URL");
    assertEquals(extractError(["starting", "out of memory", "    at run (node.ts:1:1)"]), "out of memory");
  });
});

describe("docs/reference/serve-options.md", { ignore: !isGranted("read") }, () => {
  it("lists exactly the options, variables, defaults and help texts of serve", async () => {
    const page = await Deno.readTextFile(new URL("../../../docs/reference/serve-options.md", import.meta.url));
    const rows = page.split("\n").filter((line) => line.startsWith("| `--"));
    assertEquals(
      rows.map((row) => row.replace(/[`\\]/g, "").split("|").slice(1, -1).map((cell) => cell.trim())),
      Object.entries(serveOptions).map((
        [name, option],
      ) => [option.usage(kebabCase(name)), envVariableOf(name), option.default ?? "", option.help]),
    );
  });
});
