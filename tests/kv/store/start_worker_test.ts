import { assertEquals } from "@std/assert";
import { describe, it } from "@std/testing/bdd";
import { workerUrl } from "../../../effects/base/platform/worker_port.ts";

describe("workerUrl()", () => {
  it("uses a local module directly", () => {
    assertEquals(
      workerUrl("file:///a/sqlite_worker.ts", "sqlite_worker", () => false)?.href,
      "file:///a/sqlite_worker.ts",
    );
  });

  it("imports a remote module through a data URL", () => {
    const url = workerUrl("https://example.com/sqlite_worker.ts", "sqlite_worker", () => false);
    assertEquals(
      decodeURIComponent(String(url)),
      'data:text/javascript,import "https://example.com/sqlite_worker.ts";',
    );
  });

  it("uses the worker next to a bundle, and never the bundle itself", () => {
    assertEquals(workerUrl("file:///out/main.js", "sqlite_worker", () => true)?.href, "file:///out/sqlite_worker.js");
    assertEquals(workerUrl("file:///out/main.js", "sqlite_worker", () => false), null);
    assertEquals(workerUrl(undefined, "sqlite_worker", () => true), null);
  });
});
