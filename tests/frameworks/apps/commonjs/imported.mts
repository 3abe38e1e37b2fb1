import { SimulatedClock } from "@raftfold/raftfold";
import { clock } from "./required.cjs";

// The class has private fields, so this compiles only if both files see the same declaration.
const same: SimulatedClock = clock;
console.log(same instanceof SimulatedClock ? "one copy" : "two copies");
