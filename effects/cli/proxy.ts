// Keeps the commands' loopback requests away from a proxy. Deno's `fetch` sends even those to `HTTP_PROXY`, which would get
// the client token but not reach the node.

const VARIABLES = ["NO_PROXY", "no_proxy"];
const LOOPBACK_HOSTS = "localhost,127.0.0.0/8,::1";

/** Adds the loopback hosts to this process's `NO_PROXY`. Does nothing without the permission for that. */
export function bypassProxyForLoopback(): void {
  const isAllowed = (variable: string): boolean =>
    Deno.permissions.querySync({ name: "env", variable }).state === "granted";
  if (!VARIABLES.every(isAllowed)) return;
  const configured = VARIABLES.map((variable) => Deno.env.get(variable)).find(Boolean);
  if (configured === "*") return;
  const hosts = configured === undefined ? LOOPBACK_HOSTS : `${LOOPBACK_HOSTS},${configured}`;
  for (const variable of VARIABLES) Deno.env.set(variable, hosts);
}
