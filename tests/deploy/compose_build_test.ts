// The commands that worked with a release's Compose file still do. This needs no container engine.
import { assertEquals } from "@std/assert";
import { parse } from "yaml";
import { landingTest } from "../support/tiers.ts";

landingTest("`docker compose build node1` builds the image of that node, and of no other", async () => {
  const text = await Deno.readTextFile(new URL("../../docs/deploy/compose.yaml", import.meta.url));
  const { services } = parse(text, { merge: true });
  for (const name of ["node1", "node2", "node3"]) {
    const { build, image } = services[name];
    assertEquals([build, image], [{ context: "../..", dockerfile: "docs/deploy/Dockerfile" }, undefined], name);
  }
});
