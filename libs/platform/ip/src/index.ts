// IPv4 and IPv6 addresses, prefixes and MAC addresses: parsing, canonical text and arithmetic.

export { required, type Parsed, type Refused } from './parsed';
export * from './address';
export * from './cidr';
export { checksum } from './checksum';
export { mac, macFromAddress, macFromIpv4, parseMac } from './mac';
