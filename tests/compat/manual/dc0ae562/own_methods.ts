// A program of 0.13.0 whose class has a method with the name of a later option. This file is only type-checked.
import { memoryHostStorage, type RunningHost, startHost } from "../../../../effects/host/mod.ts";

class Elector {
  id = 1;
  voters = [1];
  storage = memoryHostStorage();
  send(): void {}
  onStateChange(role: "leader" | "follower"): void {
    console.log(role);
  }
}

export async function elect(): Promise<RunningHost[]> {
  const host = await startHost(new Elector());
  return [host];
}
