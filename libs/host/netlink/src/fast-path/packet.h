// Reads and rewrites the headers of TCP and UDP packets, over IPv4 and IPv6.

#pragma once
#include <stdbool.h>
#include <linux/bpf.h>
#include <linux/if_ether.h>
#include <linux/in.h>
#include <linux/ipv6.h>
#include <linux/udp.h>
#include <bpf/bpf_endian.h>
#include <bpf/bpf_helpers.h>

#define INLINE static __always_inline
#define ALIGNED __attribute__((aligned(8)))

enum { FIN = 0x01, SYN = 0x02, RST = 0x04, ACK = 0x10, URG = 0x20, TCP_FLAGS_OFFSET = 13 };
// The kind and the length of TCP's option for the maximum segment size.
enum { SEGMENT_SIZE_OPTION = 0x0204 };
// The upper half of the sequence numbers of `skein explain --connect`, as in traced-sequences.ts.
enum { TRACED = 0x534b };
enum { ECN_BITS = 3, ECN_CAPABLE = 2, ECN_CONGESTED = 3 };
enum { IPV4_WITHOUT_OPTIONS = 0x45, FRAGMENT_BITS = 0x3fff, LARGEST_IP_PACKET = 0xffff };

// One direction of a connection, at one device of one network.
struct flow {
  __u32 vni, device;
  // The source, and then the destination. IPv4 uses two of the words.
  __be32 addresses[8];
  __be32 ports;
  __u16 protocol, is_ipv6;
} ALIGNED;

// The fields of a packet that the ordinary path may look at or change.
struct head {
  struct flow flow;
  __u8 macs[2 * ETH_ALEN];
  __u16 ttl, dscp;
};

struct packet {
  struct head head;
  // The size that must fit the MTU. Of a packet that is cut up later, it is that of a segment.
  __u32 size;
  // Of a SYN or its answer that the cache may forward: the flags, and below them the segment size.
  __u32 opening;
  __u8 ecn;
  // The TCP flags that connection tracking reads. UDP counts as ACK.
  __u8 flags;
  // A bare acknowledgement may be overtaken without harm.
  bool is_bare;
};

// Connection tracking must see a packet that opens or closes a connection, or has odd flags.
INLINE bool is_signal(const struct packet *packet) { return packet->flags != ACK; }

// The kernel's `iphdr` has bit fields, which it refuses in a map with a lock.
struct ipv4 {
  __u8 format, tos;
  __be16 tot_len, id, frag_off;
  __u8 ttl, protocol;
  __sum16 check;
  __be32 saddr, daddr;
};

INLINE bool is_whole_and_plain(const struct ipv4 *ip) {
  return ip->format == IPV4_WITHOUT_OPTIONS && !(ip->frag_off & bpf_htons(FRAGMENT_BITS));
}

// The headers that VXLAN puts before a frame, in an underlay of IPv4.
struct outer {
  __u16 padding;
  struct ethhdr ethernet;
  struct ipv4 ip;
  struct udphdr udp;
  __be32 flags, vni;
} ALIGNED;
enum { OUTER_BYTES = 50 };

// Both must start at a multiple of eight bytes, and their size must be a multiple of four.
INLINE bool is_equal(const void *one, const void *other, const int bytes) {
  const int last = bytes / 4 - 1;
  __u64 difference = bytes % 8 ? ((__u32 *)one)[last] ^ ((__u32 *)other)[last] : 0;
  for (int at = 0; at < bytes / 8; at++) difference |= ((__u64 *)one)[at] ^ ((__u64 *)other)[at];
  return difference == 0;
}
#define IS_EQUAL(one, other) is_equal(&(one), &(other), sizeof(one))

// Returns the size of the IP header, or 0 for a fragment, a packet with options or a wrong length.
INLINE __u32 read_ip(struct __sk_buff *skb, __u32 at, __be16 type, struct packet *packet) {
  struct flow *flow = &packet->head.flow;
  __u32 header, length, class;
  if (type == bpf_htons(ETH_P_IP)) {
    struct ipv4 ip;
    if (bpf_skb_load_bytes(skb, at, &ip, sizeof ip) || !is_whole_and_plain(&ip)) return 0;
    __builtin_memcpy(flow->addresses, &ip.saddr, 8);
    flow->protocol = ip.protocol;
    packet->head.ttl = ip.ttl;
    header = sizeof ip, length = bpf_ntohs(ip.tot_len), class = ip.tos;
  } else {
    struct ipv6hdr ip;
    if (type != bpf_htons(ETH_P_IPV6) || bpf_skb_load_bytes(skb, at, &ip, sizeof ip)) return 0;
    if (ip.version != 6) return 0;
    __builtin_memcpy(flow->addresses, &ip.saddr, 32);
    flow->protocol = ip.nexthdr;
    flow->is_ipv6 = true;
    packet->head.ttl = ip.hop_limit;
    header = sizeof ip, length = header + bpf_ntohs(ip.payload_len);
    class = ip.priority << 4 | ip.flow_lbl[0] >> 4;
  }
  packet->head.dscp = class >> 2;
  packet->ecn = class & ECN_BITS;
  // The header of BIG TCP has no length.
  return length == skb->len - at || skb->len - at > LARGEST_IP_PACKET ? header : 0;
}

struct tcp { __be32 ports, sequence, acknowledged; __u8 offset, flags; };

// Returns the `opening` of a packet with a SYN, whose options begin at this offset. The rules may
// lower its segment size, which Linux sends as the first option, and they may trace it.
INLINE __u32 read_opening(struct __sk_buff *skb, __u32 at, const struct tcp *tcp,
                          const struct packet *packet) {
  struct { __be16 kind_and_length, size; } option;
  if (!packet->is_bare || (packet->flags & ~ACK) != SYN) return 0;
  if (bpf_ntohl(packet->flags & ACK ? tcp->acknowledged : tcp->sequence) >> 16 == TRACED) return 0;
  if (bpf_skb_load_bytes(skb, at, &option, sizeof option)) return 0;
  if (option.kind_and_length != bpf_htons(SEGMENT_SIZE_OPTION)) return 0;
  return packet->flags << 16 | bpf_ntohs(option.size);
}

// Reads the frame at this offset. Returns false unless it has a well-formed unicast packet.
INLINE bool read_packet(struct __sk_buff *skb, __u32 at, struct packet *packet) {
  struct ethhdr ethernet ALIGNED;
  if (skb->vlan_present || bpf_skb_load_bytes(skb, at, &ethernet, ETH_HLEN)) return false;
  if (ethernet.h_dest[0] & 1) return false;
  __builtin_memcpy(packet->head.macs, &ethernet, sizeof packet->head.macs);
  __u32 ip_bytes = read_ip(skb, at + ETH_HLEN, ethernet.h_proto, packet), header;
  if (ip_bytes == 0) return false;
  at += ETH_HLEN + ip_bytes;
  __u32 length = skb->len - at;
  if (packet->head.flow.protocol == IPPROTO_TCP) {
    struct tcp tcp;
    if (bpf_skb_load_bytes(skb, at, &tcp, sizeof tcp)) return false;
    header = (tcp.offset >> 4) * 4;
    if (header < 20 || header > length) return false;
    packet->head.flow.ports = tcp.ports;
    packet->flags = tcp.flags & (FIN | SYN | RST | ACK | URG);
    packet->is_bare = header == length;
    packet->opening = read_opening(skb, at + 20, &tcp, packet);
  } else {
    struct { __be32 ports; __be16 length, checksum; } udp;
    if (packet->head.flow.protocol != IPPROTO_UDP) return false;
    if (bpf_skb_load_bytes(skb, at, &udp, sizeof udp) || udp.checksum == 0) return false;
    if (bpf_ntohs(udp.length) != length) return false;
    header = sizeof udp;
    packet->head.flow.ports = udp.ports;
    packet->flags = ACK;
  }
  packet->size = ip_bytes + (skb->gso_size ? header + skb->gso_size : length);
  return true;
}

// Returns false unless the packet is a whole VXLAN packet to this port.
INLINE bool read_outer(struct __sk_buff *skb, __u16 port, struct outer *outer) {
  if (skb->protocol != bpf_htons(ETH_P_IP)) return false;
  if (bpf_skb_load_bytes(skb, 0, &outer->ethernet, OUTER_BYTES)) return false;
  if (!is_whole_and_plain(&outer->ip)) return false;
  return outer->ip.protocol == IPPROTO_UDP && outer->udp.dest == bpf_htons(port);
}

// Clears the fields that differ between the packets of one flow.
INLINE void generalize(struct outer *outer) {
  outer->ip.tos &= ~ECN_BITS;
  outer->ip.tot_len = outer->ip.id = outer->ip.check = outer->udp.len = outer->udp.check = 0;
}

// Returns the flow of the replies to this one.
INLINE struct flow reversed(const struct flow *flow) {
  struct flow reply = *flow;
  if (flow->is_ipv6)
    for (int at = 0; at < 8; at++) reply.addresses[at] = flow->addresses[at ^ 4];
  else
    for (int at = 0; at < 2; at++) reply.addresses[at] = flow->addresses[at ^ 1];
  reply.ports = flow->ports << 16 | flow->ports >> 16;
  return reply;
}

INLINE __u32 transport_offset(const struct flow *flow) {
  return ETH_HLEN + (flow->is_ipv6 ? sizeof(struct ipv6hdr) : sizeof(struct ipv4));
}

// Gives a packet with the head `old` the head `new`. Returns false if the kernel has no memory.
INLINE bool rewrite(struct __sk_buff *skb, struct head *old, struct head *new) {
  const bool is_ipv6 = old->flow.is_ipv6, is_tcp = old->flow.protocol == IPPROTO_TCP;
  const __u32 ip_sum = ETH_HLEN + offsetof(struct ipv4, check);
  const __u32 ports = transport_offset(&old->flow);
  const __u32 sum = ports + (is_tcp ? 16 : 6), flags = is_tcp ? 0 : BPF_F_MARK_MANGLED_0;
  long error = 0;
  if (!IS_EQUAL(old->flow.addresses, new->flow.addresses)) {
    __u32 change = bpf_csum_diff(old->flow.addresses, 32, new->flow.addresses, 32, 0);
    error |= bpf_l4_csum_replace(skb, sum, 0, change, flags | BPF_F_PSEUDO_HDR);
    // IPv6 has no checksum that cancels a change of its header out of a card's sum of the packet.
    if (is_ipv6)
      error |= bpf_skb_store_bytes(skb, ports - 32, new->flow.addresses, 32, BPF_F_RECOMPUTE_CSUM);
    else
      error |= bpf_skb_store_bytes(skb, ports - 8, new->flow.addresses, 8, 0) |
               bpf_l3_csum_replace(skb, ip_sum, 0, change, 0);
  }
  if (old->flow.ports != new->flow.ports)
    error |= bpf_l4_csum_replace(skb, sum, old->flow.ports, new->flow.ports, flags | 4) |
             bpf_skb_store_bytes(skb, ports, &new->flow.ports, 4, 0);
  if (old->ttl != new->ttl && is_ipv6)
    error |= bpf_skb_store_bytes(skb, ETH_HLEN + 7, &new->ttl, 1, BPF_F_RECOMPUTE_CSUM);
  else if (old->ttl != new->ttl)
    error |= bpf_skb_store_bytes(skb, ETH_HLEN + 8, &new->ttl, 1, 0) |
             bpf_l3_csum_replace(skb, ip_sum, old->ttl, new->ttl, 2);
  if (!IS_EQUAL(old->macs, new->macs)) error |= bpf_skb_store_bytes(skb, 0, new->macs, 12, 0);
  return error == 0;
}
