import { Logger } from "@nestjs/common";
import { Test } from "@nestjs/testing";
import { type JobHandle, startJob } from "@raftfold/raftfold";
import pino from "pino";
import { AppModule } from "./app.module";
import { fromNest, fromPino } from "./loggers";
import { Reports } from "./reports";

async function createApp() {
  const module = await Test.createTestingModule({ imports: [AppModule] }).compile();
  return module.createNestApplication().init();
}

// Like many existing tests, this one never closes the application. Jest must still exit.
test("an existing test does not start the job", async () => {
  expect((await createApp()).get(Reports)["job"]).toBeUndefined();
});

test("a test can start the job, and closing the application ends it", async () => {
  const app = await createApp();
  const signal = await new Promise<AbortSignal>((resolve) => {
    app.get(Reports).run = (signal) => Promise.resolve(resolve(signal));
    app.get(Reports).start();
  });
  expect(signal.aborted).toBe(false);
  await app.close();
  expect(signal.aborted).toBe(true);
});

test.each(["pino", "NestJS"])("a job's failure reaches the logger of %s", async (name) => {
  let job: JobHandle | undefined;
  const line = await new Promise<string>((write) => {
    Logger.overrideLogger({ log() {}, warn() {}, error: (event) => write(JSON.stringify(event)) });
    const logger = name === "pino" ? fromPino(pino({ level: "error" }, { write })) : fromNest(new Logger("raftfold"));
    job = startJob({ local: name, logger }, () => Promise.reject(new Error("no paper")));
  });
  await job?.close();
  expect(line).toContain("The leader job failed");
  expect(line).toContain("no paper");
});
