// The typed client of the gateway's REST API, for the command line and the web page. Runs in Node and in browsers.

export { authorText } from './author-text';
export { GatewayClient, GatewayUnreachable, newKey, pathOf, type NamesIn } from './client';
export { readEvents, type StreamedEvent } from './event-stream';
export { outageStatuses, type HttpReply, type HttpRequest, type SendHttp } from './http';
export type * from './replies';
export { portsText, reasonText, serviceWarnings } from './service-text';
export { ratesBetween, wayKey } from './traffic-rates';
export { quorumAmong } from './replica-quorum';
export { coverageWarnings, unmatchedText, verdictText } from './flow-text';
export { serviceRates, type ServiceRate } from './service-rates';
export { withProjects } from './rule-projects';
