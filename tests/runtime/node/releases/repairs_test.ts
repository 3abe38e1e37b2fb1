// A node whose data is corrupt repairs it, although the entry or the snapshot that names its machine's version is lost.
import { assertEquals } from "@std/assert";
import { landingTest } from "../../../support/tiers.ts";
import { times } from "../../../support/times.ts";
import { contentOf } from "../../storage/opening.ts";
import { FOLDER, IDS } from "../replica/marks/service.ts";
import { Billing, FIRST, FIRST_ALONE, PLAIN } from "./billing.ts";

/** The releases that a cluster has run, the oldest first. */
const HISTORIES: Readonly<Record<string, readonly object[]>> = {
  "has begun with a version": [FIRST_ALONE],
  "has switched to a version": [PLAIN, FIRST],
  "has deleted its old version": [PLAIN, FIRST, FIRST_ALONE],
};

/** At how many places each kind of file is damaged. */
const PLACES = times(12, 2);

for (const [name, releases] of Object.entries(HISTORIES)) {
  landingTest(`a node repairs its log and its snapshot in a cluster that ${name}`, async () => {
    for (const extension of [".seg", ".snapshot"]) {
      for (let place = 0; place < PLACES; place++) {
        await using billing = new Billing();
        for (const machine of releases) {
          await billing.deploy(machine);
          for (const _ of IDS) await billing.send();
        }
        if (extension === ".snapshot") await billing.wait(billing.node(3).compact());
        await billing.send();
        const [credit] = await billing.credits();
        await billing.close(3);

        const disk = billing.disk(3);
        for (const file of disk.list(FOLDER).filter((file) => file.endsWith(extension))) {
          // A segment ends with preallocated zeros.
          const size = contentOf(disk, file).findLastIndex((byte) => byte !== 0);
          disk.flip(`${FOLDER}/${file}`, Math.floor(size * (place + 0.5) / PLACES));
        }
        await billing.deploy(releases.at(-1)!, [3]);
        assertEquals([await billing.credits(), billing.stopped], [IDS.map(() => credit), []], `${extension} ${place}`);
      }
    }
  });
}
