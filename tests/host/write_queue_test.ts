import { assertEquals, assertLess } from "@std/assert";
import * as O from "fp-ts/lib/Option.js";
import { setImmediate } from "node:timers/promises";
import type { Durable, Persist } from "../../core/mod.ts";
import { foldPersists, memoryHostStorage } from "../../effects/host/mod.ts";
import { WriteQueue } from "../../effects/host/shell/write_queue.ts";
import { drawActions, FIRST_VOTERS, operationsOf } from "../../effects/host/storage/sequences.ts";
import { recover } from "../../effects/host/storage/storage.ts";
import { seededRandom } from "../../effects/base/random/random.ts";
import { right } from "../support/either.ts";
import { times } from "../support/times.ts";

const plain = ({ log, ...rest }: Durable) => ({ ...rest, entries: log.slice(log.first, log.lastIndex) });

Deno.test("merged writes fold to the same state, and release their messages in order", async () => {
  for (let seed = 1; seed <= times(1_000, 10); seed++) {
    const random = seededRandom(seed);
    const persists = operationsOf(drawActions(random, 40, seed % 3 > 0)).filter((one) => one !== "reopen")
      .map((persist, i): Persist => ({ ...persist, then: [{ type: "TimeoutNow", from: 1, to: 2, term: i }] }));
    const storage = memoryHostStorage();
    const marks = { stored: "", current: () => "" };
    const queue = new WriteQueue(storage, "", { text: "", isOwnStored: true }, marks, {
      term: 0,
      vote: O.none,
      commit: 0,
    }, 0);
    const delivered: unknown[] = [];
    let writes = 0;
    const flush = (): void =>
      queue.flush((messages) => {
        writes++;
        delivered.push(...messages);
        const expected = right(foldPersists(FIRST_VOTERS, persists.slice(0, delivered.length)));
        assertEquals(plain(right(recover(FIRST_VOTERS, storage.read()))), plain(expected), `seed ${seed}`);
        flush();
      }, reportError);
    for (const persist of persists) {
      queue.add(persist);
      flush();
      if (random.next() < 0.15) await setImmediate();
    }
    await setImmediate();
    assertEquals(delivered, persists.flatMap(({ then }) => then));
    assertLess(writes, persists.length);
  }
});
