// Peer transports: TCP, and an in-memory network for tests.
export { DEFAULT_LIMITS, type TransportLimits } from "./limits.ts";
export {
  type Filter,
  GOOD_CONDITIONS,
  type LinkConditions,
  type NetworkFaults,
  type Parcel,
  type Where,
} from "./memory/network_conditions.ts";
export { type MemoryNetwork, memoryNetwork } from "./memory/memory_network.ts";
export { tcpTransport, type TcpTransportOptions } from "./tcp/tcp_transport.ts";
export { certificateName } from "./tls/certificate.ts";
export type { TlsFiles } from "./tls/tls_tcp.ts";
export * from "./transport.ts";
