// The counted B+tree, compared with an array.
import { assertEquals, assertGreater } from "@std/assert";
import { asLatin1, fromLatin1 } from "../../../effects/kv/engine/words.ts";
import { Journal } from "../../../effects/kv/machine/journal.ts";
import { Pages } from "../../../effects/kv/machine/pages.ts";
import { Registry } from "../../../effects/kv/machine/registries.ts";
import { Tree } from "../../../effects/kv/machine/tree.ts";
import { memoryStore } from "../../../effects/kv/store/memory_store.ts";
import { seededRandom } from "../../../effects/base/random/random.ts";
import { times } from "../../support/times.ts";
import { LANDING } from "../../support/tiers.ts";
import { describe, it } from "../../support/bdd.ts";

describe("Tree", LANDING, () => {
  for (const isKeyed of [true, false]) {
    it(`matches an array through rollbacks and reloads, and leaks no page (by ${isKeyed ? "key" : "rank"})`, () => {
      const [store, journal, random] = [memoryStore(), new Journal(), seededRandom(1)];
      const pages = new Pages(store, "elements", journal);
      const tree = new Tree(pages, pages.allocate());
      const below = (end: number): number => Math.floor(random.next() * end);
      let model: string[] = [];
      for (let round = 0; round < times(300, 30); round++) {
        const before = [...model];
        journal.beginTyped(undefined);
        for (let i = 0; i < 150; i++) {
          const word = `${below(5_000)}`.padEnd(below(50) === 0 ? 3_000 : 0, "x");
          const bytes = fromLatin1(word);
          const rank = isKeyed ? model.findLastIndex((other) => other < word) + 1 : below(model.length + 1);
          if (isKeyed) assertEquals(tree.rank(bytes), rank);
          if (isKeyed && model[rank] === word) assertEquals(tree.delete(bytes), fromLatin1(model.splice(rank, 1)[0]));
          else {
            model.splice(rank, 0, word);
            if (isKeyed) tree.put(bytes, bytes);
            else tree.insert(rank, { key: fromLatin1(""), value: bytes });
          }
        }
        const from = below(model.length);
        tree.remove(from, from + model.splice(from, below(round % 10 === 5 ? 1_000 : 60)).length);
        if (round % 4 === 3) [model] = [before, ...journal.rollBack()];
        journal.commit();
        if (pages.hasGarbage) pages.collect();
        if (round % 3 === 0) {
          Array.from(pages.flush());
          pages.reset();
        }
        const isReversed = round % 2 === 0;
        assertEquals(
          Array.from(tree.items(0, tree.size, isReversed), ({ value }) => asLatin1(value)),
          isReversed ? model.toReversed() : model,
        );
      }
      assertGreater(Number(store.count("elements")), 33, "the tree must reach three levels");
      tree.clear();
      while (pages.hasGarbage) pages.collect();
      Array.from(pages.flush());
      assertEquals(store.count("elements"), 1, "only the header may remain");
    });
  }
});

describe("Registry", () => {
  it("evicts the entry that was written least recently", () => {
    const registry = new Registry(new Pages(memoryStore(), "system", new Journal()), 1);
    for (const name of "abcad") registry.put(fromLatin1(name), fromLatin1(name), 3 * 256);
    assertEquals(Array.from(registry.values(), (value) => asLatin1(value)), ["a", "c", "d"]);
  });
});
