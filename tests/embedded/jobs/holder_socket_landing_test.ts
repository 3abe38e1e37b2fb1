// The task `test` allows no Unix socket, so `.ci/run` runs this file with all permissions.
import { assertEquals } from "@std/assert";
import * as raft from "../../../mod.ts";
import { tempDirectory } from "../../support/directory.ts";
import { waitFor } from "../../support/wait.ts";

const ignore = Deno.build.os !== "linux" || Deno.permissions.querySync({ name: "net" }).state !== "granted";

Deno.test(
  "a holder has a socket only once a worker has lacked flock, and removes it when it closes",
  { ignore },
  async () => {
    const dataDir = tempDirectory();
    const errors: string[] = [];
    const logger = raft.textLogger((line) => errors.push(line), { level: "error" });
    const sockets = (): string[] =>
      Array.from(Deno.readDirSync(`${dataDir}/local-reports`), ({ name }) => name).filter((name) =>
        /^holder\..*\.sock$/.test(name)
      );
    let runs = 0;
    const job = raft.startJob({ local: "reports", dataDir, logger }, () => runs++);
    await waitFor("the job", () => runs === 1);
    assertEquals(sockets(), []);
    Deno.writeTextFileSync(`${dataDir}/local-reports/holder.db`, ""); // the lock of a worker without flock
    await waitFor("the socket", () => sockets().length === 1);
    await job.close();
    assertEquals([sockets(), runs, errors], [[], 1, []]);
  },
);
