// Serves the viewer and its recordings on loopback.
import type { FoundRecording } from "../open/read_recordings.ts";
import type { ServedSources, SourceInfo } from "./protocol.ts";

/** Options for {@linkcode serveViewer}. */
export interface ViewerOptions {
  /** Lists the recordings. Called for each request, so the list may change. */
  sources(): Promise<readonly FoundRecording[]>;
  /** Whether the recordings are still being written. */
  readonly live: boolean;
  /** The port on 127.0.0.1; 0 for any. */
  readonly port: number;
}

export interface ViewerServer {
  readonly url: string;
  close(): Promise<void>;
}

/** A static file's content type and loader. */
type Asset = readonly [type: string, load: () => Promise<{ readonly default: string }>];

/** Assets are imported lazily instead of read, so that they also load from a registry and need no read permission. */
const ASSETS: ReadonlyMap<string, Asset> = new Map<string, Asset>([
  ["/", ["text/html; charset=utf-8", () => import("./built/page.html", { with: { type: "text" } })]],
  ["/page.css", ["text/css; charset=utf-8", () => import("./built/page.css", { with: { type: "text" } })]],
  ["/page.js", ["text/javascript; charset=utf-8", () => import("./built/page.js", { with: { type: "text" } })]],
  ["/worker.js", ["text/javascript; charset=utf-8", () => import("./built/worker.js", { with: { type: "text" } })]],
]);

/** Forbids external resources, framing and cross-origin reads. */
const SECURITY_HEADERS: Readonly<Record<string, string>> = {
  "content-security-policy":
    "default-src 'self'; img-src 'self' data:; style-src 'self' 'unsafe-inline'; frame-ancestors 'none'",
  "cross-origin-resource-policy": "same-origin",
  // Lets the page distinguish a failure of this server from a static host, which has no recordings.
  "server": "raftfold",
  "cache-control": "no-store",
  "x-content-type-options": "nosniff",
};

export function serveViewer({ live, port, sources }: ViewerOptions): ViewerServer {
  const server = Deno.serve({ hostname: "127.0.0.1", port, onListen: () => {} }, (request) => {
    return handleRequest(request, sources, live).catch(() =>
      textResponse(404, "The recording is no longer available.")
    );
  });
  const url = `http://127.0.0.1:${server.addr.port}/`;
  return { url, close: () => server.shutdown() };
}

async function handleRequest(request: Request, sources: ViewerOptions["sources"], live: boolean): Promise<Response> {
  const { hostname, pathname } = new URL(request.url);
  // Prevents DNS rebinding.
  if (hostname !== "127.0.0.1" && hostname !== "localhost") {
    return textResponse(403, "The Host header must be 127.0.0.1 or localhost.");
  }
  if (request.method !== "GET" && request.method !== "HEAD") {
    return textResponse(405, "The method must be GET or HEAD.");
  }
  const asset = ASSETS.get(pathname);
  if (asset !== undefined) return await assetResponse(asset);
  const found = await sources();
  if (pathname === "/sources.json") {
    return Response.json(await describeSources(found, live), { headers: SECURITY_HEADERS });
  }
  const path = resolveFile(found, pathname);
  if (path === null) return textResponse(404, "Not found.");
  const body = request.method === "HEAD" ? null : (await Deno.open(path)).readable;
  return new Response(body, { headers: { ...SECURITY_HEADERS, "content-type": "application/octet-stream" } });
}

/**
 * Resolves `/recordings/<source>/<file>/<name>` to a listed file. The name must match too, because a live recording's
 * file list may have shifted since the page fetched it.
 */
function resolveFile(found: readonly FoundRecording[], pathname: string): string | null {
  const [, prefix, source, file, name, ...more] = pathname.split("/");
  const path = found[Number(source)]?.files[Number(file)];
  const isListed = prefix === "recordings" && path !== undefined && more.length === 0 &&
    encodeURIComponent(baseName(path)) === name;
  return isListed ? path : null;
}

async function assetResponse([type, load]: Asset): Promise<Response> {
  return new Response((await load()).default, { headers: { ...SECURITY_HEADERS, "content-type": type } });
}

async function describeSources(found: readonly FoundRecording[], live: boolean): Promise<ServedSources> {
  const sources = await Promise.all(found.map(async ({ files, format, name, run }, i): Promise<SourceInfo> => {
    const sizes = await Promise.all(files.map((path) => Deno.stat(path)));
    const segments = files.map((path, j) => `recordings/${i}/${j}/${encodeURIComponent(baseName(path))}`);
    const bytes = sizes.reduce((sum, { size }) => sum + size, 0);
    return { name, format, segments, bytes, ...run === undefined ? {} : { run } };
  }));
  return { sources, live };
}

function baseName(path: string): string {
  return path.slice(path.lastIndexOf("/") + 1);
}

function textResponse(status: number, text: string): Response {
  return new Response(`${text}\n`, { status, headers: SECURITY_HEADERS });
}
