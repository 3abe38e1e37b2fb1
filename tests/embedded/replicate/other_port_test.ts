// A store that restarts on another port must not start empty beside its own data.
import { assertEquals, assertRejects } from "@std/assert";
import { replicate, StartFailure } from "../../../mod.ts";
import { tempDirectory } from "../../support/directory.ts";
import { freeAddresses } from "../../support/ports.ts";
import { landingTest } from "../../support/tiers.ts";

type Options = Parameters<typeof replicate<string[], string>>[0];

const start = (options: Options) =>
  replicate({ logger: { log() {} }, ...options }, (items: string[], item: string) => [...items, item], []);

const STYLES: Record<string, (address: string) => Options> = {
  "an id": (address) => ({ id: 1, cluster: [address] }),
  "an address": (address) => ({ address, cluster: [address] }),
};

function inNewDirectory(): Disposable {
  const before = Deno.cwd();
  Deno.chdir(tempDirectory());
  return { [Symbol.dispose]: () => Deno.chdir(before) };
}

const directoryOf = (address: string): string => `raftfold-data/store-1-${address.split(":")[1]}`;

async function itemsOf(options: Options): Promise<string[]> {
  await using store = await start(options);
  return await store.read();
}

for (const [style, at] of Object.entries(STYLES)) {
  landingTest(`a store with ${style} refuses a new port, and both remedies work`, async () => {
    using _ = inNewDirectory();
    const [old, next] = freeAddresses(2);
    {
      await using store = await start(at(old));
      await store.dispatch("milk");
    }
    for (let attempt = 0; attempt < 2; attempt++) {
      await assertRejects(() => start(at(next)), StartFailure, `set dataDir to "${directoryOf(old)}"`);
    }
    assertEquals(await itemsOf({ ...at(old), address: next, dataDir: directoryOf(old) }), ["milk"]);
    assertEquals(await itemsOf({ ...at(next), dataDir: directoryOf(next) }), []);
    assertEquals(await itemsOf(at(next)), []);
  });

  landingTest(`stores with ${style} start beside a running store, and restart in any order`, async () => {
    using _ = inNewDirectory();
    const [first, second] = freeAddresses(2);
    {
      await using one = await start(at(first));
      await one.dispatch("one");
      await using two = await start(at(second));
      await two.dispatch("two");
    }
    assertEquals([await itemsOf(at(second)), await itemsOf(at(first))], [["two"], ["one"]]);
  });

  landingTest(`a store with ${style} may move to a free port after its first start has failed`, async () => {
    using _ = inNewDirectory();
    using busy = Deno.listen({ hostname: "127.0.0.1", port: 0 });
    await assertRejects(() => start(at(`127.0.0.1:${busy.addr.port}`)), StartFailure);
    assertEquals(await itemsOf(at(freeAddresses(1)[0])), []);
  });
}
