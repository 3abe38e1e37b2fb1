// A program that makes one traced HTTP write, using the globally registered provider.
import * as E from "fp-ts/lib/Either.js";
import { systemClock } from "../../../effects/base/clock/clock.ts";
import { httpServer } from "../../../effects/kv/http/mod.ts";
import { openTelemetryTracer } from "../../../effects/runtime/telemetry/open_telemetry.ts";
import { exchange } from "../../kv/http/client.ts";
import { FakeNode, STATUS } from "../../kv/fake_node.ts";

const [header] = Deno.args;
const tracer = openTelemetryTracer({ node: 1 });
const node = new FakeNode(STATUS);
node.proposing = () => {
  const proposal = tracer.proposal();
  proposal?.appended(1, 1);
  proposal?.committed();
  proposal?.applied();
};
const server = httpServer({ listen: "127.0.0.1:0", node, clock: systemClock, tracer });
if (E.isLeft(server)) throw new Error(server.left.message);
const head = `PUT /raw/default/a HTTP/1.1\r\nHost: localhost\r\n${header}\r\nContent-Length: 1\r\n\r\n1`;
console.log(await exchange(server.right, head));
await server.right.close();
