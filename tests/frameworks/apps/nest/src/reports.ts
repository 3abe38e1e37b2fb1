import { once } from "node:events";
import { Injectable } from "@nestjs/common";
import { Cron, SchedulerRegistry } from "@nestjs/schedule";
import { sendReport } from "../report.cjs";

@Injectable()
export class Reports {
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
