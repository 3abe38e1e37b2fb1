// Serves the routes of the conformance test in Node or Bun, prints the port, and ends with its input.
import process from "node:process";
import { serveInNode } from "../../../effects/runtime/http/listeners.ts";
import { conformanceHandler, onError } from "./conformance_routes.ts";

const options = { hostname: "127.0.0.1", port: 0, onError, ...JSON.parse(process.argv[2]) };
const listener = serveInNode(options, conformanceHandler());
await listener.listening;
console.log(listener.addr.port);
process.stdin.on("end", () => process.exit()).resume();
