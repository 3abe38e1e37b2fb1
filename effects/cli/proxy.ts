// Keeps the commands' loopback requests away from a proxy.

/** Deno's `fetch` sends even loopback requests to `HTTP_PROXY`, which would get the token but not reach the node. */
export function bypassProxyForLoopback(): void {
  const names = ["NO_PROXY", "no_proxy"];
  if (names.some((variable) => Deno.permissions.querySync({ name: "env", variable }).state !== "granted")) return;
  const hosts = names.map((name) => Deno.env.get(name)).find(Boolean);
  if (hosts === "*") return;
  for (const name of names) Deno.env.set(name, `localhost,127.0.0.0/8,::1${hosts === undefined ? "" : `,${hosts}`}`);
}
