/** Lists the metrics that `serve` exports, for comparison with the reference page. */
import { expiryGauge, NodeHistograms } from "../../../effects/runtime/monitor/node_metrics.ts";
import { replicate } from "../../../effects/embedded/mod.ts";
import { simulatedWorld } from "../../embedded/replicate/world.ts";
import { parseMetrics } from "../../runtime/telemetry/prometheus.ts";
import { withServer } from "./client.ts";

/** Returns one table row per metric: name, type, labels and help. The counters come from a real node. */
export async function exportedMetrics(): Promise<readonly string[][]> {
  const { options, run } = simulatedWorld(1);
  const { counters, job } = (await run(replicate(options(1), (state) => state, 0, () => {}))).node.status();
  let text = "";
  await withServer(
    { metrics: () => [...new NodeHistograms().metrics(), expiryGauge("client", 0)] },
    async ({ ask, node }) => {
      const machine = { version: 1, oldestNeeded: 0, waitsFor: [] };
      node.about = { archive: { directory: "", index: 0, lagMs: 0 }, counters, job, certificateExpiresAt: 0, machine };
      await (await ask("GET", "/leader")).body?.cancel();
      text = await (await ask("GET", "/metrics")).text();
    },
  );
  return [...parseMetrics(text)].map(([name, { type, help, samples }]) => {
    const labels = new Set(samples.flatMap((sample) => Object.keys(sample.labels)));
    labels.delete("le");
    return [`\`${name}\``, type, [...labels].join(", "), help];
  });
}
