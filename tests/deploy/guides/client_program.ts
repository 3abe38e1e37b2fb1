// The client of `deno task test:deploy`. It runs in a container with `deno eval`, so it must import nothing.
//
//   write URL...               writes to the URLs in turn, and prints a line of JSON for each attempt
//   request METHOD URL [BODY]  prints the body of one response, or fails
//
// In the URL of a write, {n} is the number of the attempt.

/** Bounds the writer if the test dies without stopping it. */
const MAX_WRITES = 20_000;
const PAUSE_MS = 200;
const TIMEOUT_MS = 20_000;

async function request(method: string, url: string, body?: string): Promise<string> {
  const token = Deno.env.get("TOKEN") ?? Deno.readTextFileSync("/secrets/admin-token").trim();
  // A new connection for each request, so that a Service chooses a pod each time.
  using client = Deno.createHttpClient({ caCerts: [Deno.readTextFileSync("/secrets/ca.pem")] });
  const headers = { authorization: `Bearer ${token}`, "content-type": "application/json" };
  const response = await fetch(url, { body, client, headers, method, signal: AbortSignal.timeout(TIMEOUT_MS) });
  const text = await response.text();
  if (!response.ok) throw new Error(`Status ${response.status}: ${text}`);
  return text;
}

async function write(urls: readonly string[]): Promise<void> {
  for (let n = 1; n <= MAX_WRITES; n++) {
    const url = urls[n % urls.length].replace("{n}", String(n));
    const outcome = await request("PUT", url, '{"value":""}').then(
      (reply) => ({ reply }),
      (error) => ({ error: `${error} ${error.cause ?? ""}` }),
    );
    console.log(JSON.stringify({ n, ...outcome }));
    await new Promise((resolve) => setTimeout(resolve, PAUSE_MS));
  }
}

const [command, ...operands] = Deno.args;
if (command === "write") await write(operands);
else console.log(await request(operands[0], operands[1], operands[2]));
