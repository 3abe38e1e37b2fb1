export { default } from "npm:pino-roll@4.0.0";
