/**
 * The simulator catches every mutant of the shell.
 *
 * @module
 */
import { registerTests } from "./register.ts";

registerTests("shell");
