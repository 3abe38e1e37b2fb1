// Simulated deployments catch every mutant of discovery.
import { registerMutants } from "./register.ts";

registerMutants("deployments");
