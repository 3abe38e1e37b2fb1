import { Injectable } from "@nestjs/common";
import { type JobHandle, startJob } from "@raftfold/raftfold";
import { Reports } from "./reports";

@Injectable()
export class AppService {
  constructor(private readonly reports: Reports) {}

  private job?: JobHandle;
  start() {
    this.job = startJob({ local: "reports" }, (signal, fence) => this.reports.run(signal, fence));
  }
  async onModuleDestroy() {
    await this.job?.close();
  }
}
