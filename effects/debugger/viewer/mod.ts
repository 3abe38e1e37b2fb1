// Serves the page with the viewer and the playground.
export { newestSegments } from "./recordings.ts";
export { serveViewer, type ViewerServer } from "./server.ts";
