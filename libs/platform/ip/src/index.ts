// IPv4 and IPv6 addresses, prefixes and MAC addresses: parsing, canonical text and arithmetic.

export { required, type Parsed, type Refused } from './parsed';
export {
  address,
  addressBytes,
  addressFromBytes,
  addressFromSortable,
  compareAddresses,
  familyBits,
  formatAddress,
  makeAddress,
  parseAddress,
  reverseName,
  sameAddress,
  sortableAddress,
  type Address,
  type Family,
} from './address';
export {
  addressAt,
  broadcastAddress,
  cidr,
  cidrAround,
  cidrSize,
  cidrText,
  contains,
  containsCidr,
  formatCidr,
  isCatchAll,
  isUsable,
  lastAddress,
  networkAddress,
  offsetOf,
  overlaps,
  parseCidr,
  parsePrefixedAddress,
  reservedNetworkAddress,
  subnetAt,
  subnetCount,
  usableCount,
  usableOffsets,
  withoutPrefix,
  withPrefix,
  type Cidr,
} from './cidr';
export { checksum } from './checksum';
export { mac, macFromAddress, macFromBytes, macFromIpv4, parseMac } from './mac';
