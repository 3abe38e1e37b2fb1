import { SimulatedClock } from "@raftfold/raftfold";

export { step } from "@raftfold/raftfold/core";
export const clock = new SimulatedClock();
