// Peer transports: TCP, and an in-memory network for tests.
export type { TransportLimits } from "./limits.ts";
export type { Filter, LinkConditions, NetworkFaults, Parcel, Where } from "./memory/network_conditions.ts";
export { type MemoryNetwork, memoryNetwork } from "./memory/memory_network.ts";
export { tcpTransport, type TcpTransportOptions } from "./tcp/tcp_transport.ts";
export type { TlsFiles } from "./tls/credentials.ts";
export type {
  CertificateValidity,
  LocalNode,
  OpenTransport,
  PeerCounters,
  PeerIdentity,
  Transport,
  TransportError,
  TransportHandler,
  WhyUnsent,
} from "./transport.ts";
