// No rule reads the port of a client. So if the bridge has passed a TCP packet on unchanged, one
// *shared* entry serves all connections between its two addresses to the same port of the server,
// with their SYNs. Open vSwitch calls such an entry a megaflow.
//
// In a network that tracks connections, three limits keep that right:
//
// - The client's host shares nothing, since its NAT must know all ports that are in use.
// - The server's host learns only from a SYN that has passed, and from its answer. The rules then
//   allow that client, and by its ports they pass the rest of a connection without tracking.
// - An entry serves only the connections that it has opened. Tracking must see the end of all
//   others, or it would keep them for days.

#pragma once
#include "entries.h"

// As `firstClientPort`, by which the rules tell the client of an untracked connection.
enum { FIRST_CLIENT_PORT = 32768 };
enum { NO_PORT = 0, SOURCE_PORT = 0xffff0000, DESTINATION_PORT = 0x0000ffff };
// Added to the protocol in the flow of a shared entry. No packet has such a protocol.
enum { SHARED = 0x100 };
enum { OPENED_BITS = 16 };

// The hashes of the connections that the cache has opened, and that tracking has not seen since. A
// connection that loses its place here is tracked from its next packet on.
MAP(opened, BPF_MAP_TYPE_ARRAY, __u32, __u64, 1 << OPENED_BITS, 0);

// Returns the bits of the flow's ports that are the server's, or NO_PORT if they do not tell.
INLINE __u32 server_port_of(const struct flow *flow) {
  const __u32 ports = bpf_ntohl(flow->ports);
  const bool is_from_client = ports >> 16 >= FIRST_CLIENT_PORT;
  const bool is_to_client = (ports & DESTINATION_PORT) >= FIRST_CLIENT_PORT;
  if (is_from_client == is_to_client) return NO_PORT;
  return is_from_client ? DESTINATION_PORT : SOURCE_PORT;
}

INLINE void forget_client_port(struct flow *flow) {
  flow->ports |= bpf_htonl(~server_port_of(flow));
  flow->protocol |= SHARED;
}

INLINE bool is_shared(const struct entry *entry) { return entry->before.flow.protocol & SHARED; }

// It is the same for both directions of a connection.
INLINE __u64 connection_hash(const struct flow *flow) {
  struct flow request = server_port_of(flow) == SOURCE_PORT ? reversed(flow) : *flow;
  request.device = 0;
  return hash_of(&request);
}

INLINE __u64 *opened_word(__u64 hash) { return element(&opened, hash >> (64 - OPENED_BITS)); }

// Call for a packet that tracking has seen.
INLINE void leave_to_tracking(const struct flow *flow) {
  __u64 hash = connection_hash(flow), *word = opened_word(hash);
  if (word && *word == hash) *word = 0;
}

// An entry opens connections only in the first half of its life, so that it outlives short ones.
// And the server must answer: an ICMP error in place of an answer needs a tracked connection.
INLINE bool may_open(const struct entry *entry, __u64 now_ns) {
  if (now_ns - entry->learned_ns >= LIFETIME_NS / 2) return false;
  const struct flow reply = reversed(&entry->after.flow);
  const struct slot *slot = slot_of(&reply);
  return slot && is_learned(&slot->entry, entry->generation, now_ns) &&
         IS_EQUAL(slot->entry.before.flow, reply);
}

// Returns whether a shared entry forwards the packet, and copies that entry.
INLINE bool look_up_shared(const struct packet *packet, __u32 generation, __u64 now_ns,
                           struct entry *entry) {
  if (packet->head.flow.protocol != IPPROTO_TCP) return false;
  if (!packet->opening && (packet->flags & ~FIN) != ACK) return false;
  struct head head = packet->head;
  forget_client_port(&head.flow);
  struct slot *slot = slot_of(&head.flow);
  if (!slot || !is_shared(&slot->entry) || !is_learned(&slot->entry, generation, now_ns))
    return false;
  copy_entry(slot, entry);
  if (!is_learned(entry, generation, now_ns) || !IS_EQUAL(entry->before, head)) return false;
  if (!fits_path(packet, entry, now_ns) || may_overtake(entry, now_ns)) return false;
  // Invariant (P10): a SYN needs the entry of a SYN, so a server can't call its client.
  if (packet->opening && packet->opening != entry->opening) return false;
  if (packet->flags == SYN && !may_open(entry, now_ns)) return false;
  if (!entry->is_beside_tracking) return true;
  __u64 hash = connection_hash(&packet->head.flow), *word = opened_word(hash);
  if (word && packet->flags == SYN) *word = hash;
  return word && *word == hash;
}

INLINE bool is_at_vxlan(const struct flow *flow, const struct network *network) {
  return flow->device == CLEAR_DEVICE || flow->device == network->tunnel;
}

// Whether the packet of this entry has opened a connection from another host to a server here.
INLINE bool is_handshake_of_server(const struct entry *entry, const struct network *network) {
  const __u32 port = server_port_of(&entry->before.flow);
  if (entry->opening >> 16 == SYN)
    return port == DESTINATION_PORT && is_at_vxlan(&entry->before.flow, network);
  return entry->opening && entry->answers_syn && port == SOURCE_PORT &&
         is_at_vxlan(&entry->after.flow, network);
}

// Turns the entry of a packet that has just passed into a shared one. Returns false, and leaves it
// as it is, if that would be wrong or would push out another entry.
INLINE bool share(struct entry *entry, const struct network *network) {
  const int after_device = sizeof(struct head) - offsetof(struct flow, addresses);
  if (entry->before.flow.protocol != IPPROTO_TCP || network->tracking == COUNTED) return false;
  if (!is_equal(entry->before.flow.addresses, entry->after.flow.addresses, after_device))
    return false;
  if (network->tracking == TRACKED && !is_handshake_of_server(entry, network)) return false;
  struct head head = entry->before;
  forget_client_port(&head.flow);
  const struct slot *slot = slot_of(&head.flow);
  if (!slot) return false;
  const bool is_taken = is_learned(&slot->entry, entry->generation, entry->learned_ns);
  if (is_taken && !IS_EQUAL(slot->entry.before, head)) return false;
  forget_client_port(&entry->before.flow);
  forget_client_port(&entry->after.flow);
  entry->is_beside_tracking = network->tracking == TRACKED;
  return true;
}
