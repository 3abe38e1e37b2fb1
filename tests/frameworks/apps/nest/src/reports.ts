import { once } from "node:events";
import { Injectable } from "@nestjs/common";
import { Cron, SchedulerRegistry } from "@nestjs/schedule";
import { type JobHandle, startJob } from "@raftfold/raftfold";
import { sendReport } from "../report.cjs";

@Injectable()
export class Reports {
  private job?: JobHandle;
  start() {
    this.job = startJob({ local: "reports" }, (signal, fence) => this.run(signal, fence));
    this.job.stopped.catch(() => process.exit(1));
  }
  onModuleDestroy = () => this.job?.close();

  private fence = 0;
  constructor(private readonly scheduler: SchedulerRegistry) {}

  @Cron("* * * * * *", { name: "reports", disabled: true, waitForCompletion: true })
  async send() {
    await sendReport(this.fence);
  }

  async run(signal: AbortSignal, fence: number) {
    this.fence = fence;
    const cron = this.scheduler.getCronJob("reports");
    cron.start();
    await once(signal, "abort");
    await cron.stop();
  }
}
