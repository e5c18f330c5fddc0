// Sends generated requests to a gateway and checks each answer against the gateway's own OpenAPI document.

export type { Finding } from './findings';
export { fuzzGateway } from './fuzz-gateway';
export { prepare, type Target } from './target';
export { verifyGateway, type GatewayReport } from './verify-gateway';
