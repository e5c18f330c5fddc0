// The fast path: a cache that watches how the ordinary path forwards a flow, and repeats that for
// one second. It knows no policy, service or NAT, and never learns a packet that was dropped.
//
//   container ─► arrive ┄┄ bridge, rules, NAT ┄┄► leave ─► vxlan0 ┄┄ the host ┄┄► leave_card ─►
//                   ╚═══════════ over the uplink ═══════════► to_card ═══════════════════════►
//   container ◄─ leave ◄┄┄ bridge, rules, NAT ┄┄ arrive ◄─ vxlan0 ◄┄┄ the host ┄┄ arrive_card ◄─
//             ◄═════════════════════════════════ arrive ◄════ over the uplink ════════╝
//
// A packet on the ordinary path (┄) carries a ticket in `tc_index`, by which the next program
// recognizes it. Run `npm run fast-path` after a change.

#include "entries.h"
#include "shared-entries.h"
#include "trial.h"
#include <linux/errno.h>
#include <linux/if_packet.h>
#include <linux/pkt_cls.h>

// The packet goes on as without this program. TC_ACT_OK would overwrite its ticket.
#define ORDINARY TC_ACT_UNSPEC
enum { MAX_NETWORKS = 4096, MAX_SENDERS = 65536, ARRIVALS = 64 };
// The priority of a packet that crosses the uplink. A veth clears the priority of all others.
enum { HANDED_OVER = 0x534b0070 };
// In place of a ticket: the kernel could not clear the marks of tunnel offload from this packet.
enum { HAS_TUNNEL_MARKS = 0xffff };
// In place of a ticket: a copy that only connection tracking is to see. `leave` drops it.
enum { ONLY_TRACKED = 0xfffe };

// The VXLAN device chooses a connection's outer port from this default range of the kernel.
enum { FIRST_OUTER_PORT = 32768, OUTER_PORTS = 60999 - FIRST_OUTER_PORT };

// The agent writes `settings`, `networks` and `card_peers`. A new generation ends all entries.
struct settings { __u32 generation, card, vxlan_port, is_uplink_broken, are_marks_passed_on; };

// A packet goes from `arrive` to `leave` and `leave_card` without a pause, on one processor.
struct processor {
  // `found` would not fit on the stack.
  struct entry watched, found;
  __u32 watched_length;
  __u16 last_ticket, leaving_ticket, card_ticket, ip_id;
  struct { __u32 generation, device, mark, priority, is_trial; } handover;
};
// Packets wait in a queue between the card and the VXLAN device, so several are on their way.
struct arrival { struct flow flow; struct outer outer; __u32 generation, ticket; };
// `vtep` is 0 for packets that did not come straight from the card.
struct sender { __u32 vni; __be32 vtep; };
struct count { __u64 packets, bytes; };

MAP(settings, BPF_MAP_TYPE_ARRAY, __u32, struct settings, 1, 0);
MAP(networks, BPF_MAP_TYPE_ARRAY, __u32, struct network, MAX_NETWORKS, 0);
MAP(processors, BPF_MAP_TYPE_PERCPU_ARRAY, __u32, struct processor, 1, 0);
MAP(arrivals, BPF_MAP_TYPE_PERCPU_ARRAY, __u32, struct arrival, ARRIVALS, 0);
MAP(counts, BPF_MAP_TYPE_PERCPU_HASH, struct sender, struct count, MAX_SENDERS, BPF_F_NO_PREALLOC);
MAP(card_peers, BPF_MAP_TYPE_HASH, __be32, __u32, MAX_SENDERS, BPF_F_NO_PREALLOC);
MAP(programs, BPF_MAP_TYPE_PROG_ARRAY, __u32, __u32, 3, 0);

// The verifier refuses a pointer to a field of the context, which clang would keep in a register.
#define SET(field, value) asm volatile("*(u32 *)(%0 + %2) = %1" : \
    : "r"(skb), "r"((__u64)(value)), "i"(offsetof(struct __sk_buff, field)) : "memory")

// Learning.

enum advice { WATCH, PASS, REPEAT };

// Copies the entry that forwards the packet, if there is one, and returns what to do with it.
INLINE enum advice look_up(const struct packet *packet, __u32 generation, struct entry *entry) {
  const __u64 now_ns = bpf_ktime_get_coarse_ns();
  if (look_up_shared(packet, generation, now_ns, entry)) return REPEAT;
  if (is_signal(packet)) return packet->flags & SYN ? WATCH : PASS;
  struct slot *slot = slot_of(&packet->head.flow);
  if (!slot) return PASS;
  copy_entry(slot, entry);
  const enum stage stage = is_alive(entry, generation, now_ns) ? entry->stage : ENDED;
  const bool is_own = IS_EQUAL(entry->before.flow, packet->head.flow);
  // The last packets of a connection are not worth a slot.
  if (stage != LEARNED) return is_own && stage == CLOSING && packet->is_bare ? PASS : WATCH;
  // A flow keeps its slot, so a flood of new flows can't push it out.
  if (!is_own) return PASS;
  if (!IS_EQUAL(entry->before, packet->head) || !fits_path(packet, entry, now_ns)) return WATCH;
  return may_overtake(entry, now_ns) ? PASS : REPEAT;
}

INLINE enum stage stage_after(const struct packet *signal) {
  return signal->flags & (FIN | RST) ? CLOSING : ENDED;
}

// Connection tracking has missed segments of a cached connection, so it distrusts the sequence
// number of a reset, and would keep the connection for a day. It believes any reset after a FIN.
// So two copies follow the reset on its way: one as a FIN, and one as it is.
INLINE void end_tracking(struct __sk_buff *skb, const struct packet *reset, __u32 generation) {
  struct slot *slot = slot_of(&reset->head.flow);
  if (!slot || slot->entry.stage != LEARNED || slot->entry.generation != generation) return;
  // The copies must take the way that was watched, where nothing refuses them.
  if (!is_equal(&slot->entry.before, &reset->head, offsetof(struct head, ttl))) return;
  if (slot->entry.priority != skb->priority || reset->head.ttl <= 1) return;
  const __u32 device = skb->ifindex, at = transport_offset(&reset->head.flow) + TCP_FLAGS_OFFSET;
  __u8 flags, fin = FIN | ACK;
  if (bpf_skb_load_bytes(skb, at, &flags, 1) || bpf_skb_store_bytes(skb, at, &fin, 1, 0)) return;
  SET(tc_index, ONLY_TRACKED);
  bpf_clone_redirect(skb, device, BPF_F_INGRESS);
  // If the kernel has no memory, the packet keeps this ticket, and is dropped instead of changed.
  if (bpf_skb_store_bytes(skb, at, &flags, 1, 0)) return;
  bpf_clone_redirect(skb, device, BPF_F_INGRESS);
  SET(tc_index, 0);
}

INLINE __u16 give_ticket(struct __sk_buff *skb, struct processor *own) {
  own->last_ticket = own->last_ticket % (ONLY_TRACKED - 1) + 1;
  SET(tc_index, own->last_ticket);
  return own->last_ticket;
}

// Forwarding.

INLINE void count(struct __sk_buff *skb, __u32 vni, __be32 vtep) {
  struct sender sender = { vni, vtep };
  struct count first = { 1, skb->len - ETH_HLEN }, *sum = bpf_map_lookup_elem(&counts, &sender);
  if (!sum) bpf_map_update_elem(&counts, &sender, &first, BPF_NOEXIST);
  else sum->packets += 1, sum->bytes += first.bytes;
}

// Puts the packet straight into the other end of a veth, as clean as the veth would leave it.
INLINE int deliver(struct __sk_buff *skb, __u32 veth, __u32 priority) {
  SET(priority, priority);
  SET(mark, 0);
  bpf_skb_change_type(skb, PACKET_HOST);
  return bpf_redirect_peer(veth, 0);
}

// The other end of the probe's veth is in the same namespace, which `deliver` can't reach.
INLINE int deliver_to_port(struct __sk_buff *skb, __u32 veth, bool is_trial) {
  return is_trial ? bpf_redirect(veth, 0) : deliver(skb, veth, 0);
}

// Until trials have passed, only they use the card to and from a host.
INLINE bool may_use_card(const struct flow *flow, __be32 vtep) {
  return is_between_agents(flow) || bpf_map_lookup_elem(&card_peers, &vtep);
}

// A program reaches only the devices of its own namespace, so another one at the other end of the
// uplink takes the packet on. If one never did, the uplink is avoided until the next generation.
INLINE bool can_hand_over(struct settings *host, struct processor *own, struct network *network) {
  if (own->handover.generation == host->generation) host->is_uplink_broken = true;
  return network->uplink && !host->is_uplink_broken;
}

INLINE bool take_over(struct __sk_buff *skb, struct processor *own) {
  if (skb->priority != HANDED_OVER || own->handover.generation == 0) return false;
  own->handover.generation = 0;
  return true;
}

// BIG TCP and batches of UDP datagrams need the VXLAN device.
INLINE bool fits_card(struct __sk_buff *skb, const struct packet *packet, __u32 outer_length) {
  bool is_batch = skb->gso_size && packet->head.flow.protocol == IPPROTO_UDP;
  return !is_batch && outer_length <= LARGEST_IP_PACKET;
}

// As the kernel's udp_flow_src_port(), so that a card spreads connections over its queues.
INLINE __be16 outer_port_of(struct __sk_buff *skb) {
  const __u32 hash = bpf_get_hash_recalc(skb), mixed = hash ^ hash << 16;
  return bpf_htons(FIRST_OUTER_PORT + ((__u64)mixed * OUTER_PORTS >> 32));
}

// Returns false, and leaves the packet as it is, if the kernel refuses.
INLINE bool make_room(struct __sk_buff *skb) {
  return !bpf_skb_adjust_room(skb, OUTER_BYTES, BPF_ADJ_ROOM_MAC, BPF_F_ADJ_ROOM_FIXED_GSO |
      BPF_F_ADJ_ROOM_ENCAP_L3_IPV4 | BPF_F_ADJ_ROOM_ENCAP_L4_UDP |
      BPF_F_ADJ_ROOM_ENCAP_L2(ETH_HLEN) | BPF_F_ADJ_ROOM_ENCAP_L2_ETH);
}

// Writes the Ethernet header of a frame that begins at this offset.
INLINE long write_ethernet(struct __sk_buff *skb, __u32 at, const struct head *head) {
  struct ethhdr ethernet ALIGNED;
  __builtin_memcpy(&ethernet, head->macs, sizeof head->macs);
  ethernet.h_proto = bpf_htons(head->flow.is_ipv6 ? ETH_P_IPV6 : ETH_P_IP);
  return bpf_skb_store_bytes(skb, at, &ethernet, ETH_HLEN, 0);
}

INLINE bool write_outer(struct __sk_buff *skb, struct entry *entry, __u8 ecn, __u16 id) {
  struct ipv4 *ip = &entry->outer.ip;
  ip->tos |= ecn == ECN_CONGESTED ? ECN_CAPABLE : ecn;
  ip->tot_len = bpf_htons(skb->len - ETH_HLEN);
  ip->id = bpf_htons(id);
  entry->outer.udp.len = bpf_htons(skb->len - ETH_HLEN - sizeof *ip);
  __u32 sum = 0;
  for (int at = 0; at < sizeof *ip / 2; at++) sum += ((__u16 *)ip)[at];
  sum = (sum & 0xffff) + (sum >> 16);
  ip->check = ~(sum + (sum >> 16));
  return !(bpf_skb_store_bytes(skb, 0, &entry->outer.ethernet, OUTER_BYTES, 0) |
           write_ethernet(skb, OUTER_BYTES, &entry->after));
}

// The programs in a network's namespace.

SEC("tc") int arrive(struct __sk_buff *skb) {
  const __u32 number = skb->tc_classid, device = skb->ifindex, ticket = skb->tc_index;
  struct settings *host = element(&settings, 0);
  struct processor *own = element(&processors, 0);
  struct network *network = element(&networks, number);
  // A container can set any ticket.
  if (ticket == ONLY_TRACKED) return ORDINARY;
  if (ticket != HAS_TUNNEL_MARKS) SET(tc_index, 0);
  if (!host || !own || !network) return ORDINARY;
  if (device == network->uplink && take_over(skb, own))
    return deliver_to_port(skb, own->handover.device, own->handover.is_trial);
  own->leaving_ticket = own->card_ticket = 0;

  const __u32 generation = host->generation;
  struct packet packet = {};
  struct flow *flow = &packet.head.flow;
  if (!read_packet(skb, 0, &packet)) return ORDINARY;
  flow->vni = network->vni;
  flow->device = device == network->clear ? CLEAR_DEVICE : device;
  if (is_left_out(skb, 0, flow, flow->device == CLEAR_DEVICE ? ANSWER : ASK)) return ORDINARY;
  if ((packet.flags & ~ACK) == RST) end_tracking(skb, &packet, generation);

  struct entry *entry = &own->found;
  enum advice advice = ticket == HAS_TUNNEL_MARKS ? PASS : look_up(&packet, generation, entry);
  // The host's filter tells the network's filter in the priority whether it has accepted a frame.
  if (advice == REPEAT && entry->priority != skb->priority) advice = WATCH;
  enum stage former = ENDED;
  if (advice != REPEAT && is_signal(&packet))
    former = set_stage(flow, stage_after(&packet), generation);
  if (advice == PASS) return ORDINARY;
  if (advice == WATCH) {
    struct arrival *arrival = element(&arrivals, ticket % ARRIVALS);
    if (!arrival) return ORDINARY;
    own->watched = (struct entry){
      .before = packet.head, .outer = arrival->outer, .learned_ns = bpf_ktime_get_coarse_ns(),
      .generation = generation, .largest = packet.size, .priority = skb->priority,
      .network = number, .stage = LEARNED, .was_bare = packet.is_bare,
      .opening = packet.opening, .answers_syn = former == OPENING && packet.flags == (SYN | ACK),
    };
    own->watched.has_outer = arrival->ticket == ticket && arrival->generation == generation &&
                             IS_EQUAL(arrival->flow, *flow);
    own->watched_length = skb->len;
    own->leaving_ticket = give_ticket(skb, own);
    return ORDINARY;
  }

  if (!rewrite(skb, &entry->before, &entry->after)) return TC_ACT_SHOT;
  count(skb, flow->vni, 0);
  const __u32 exit = entry->after.flow.device;
  if (exit == network->tunnel && exit != CLEAR_DEVICE) return bpf_redirect(exit, 0);
  if (exit != CLEAR_DEVICE) return deliver_to_port(skb, exit, is_between_agents(flow));
  if (is_shared(entry)) entry->outer.udp.source = outer_port_of(skb);
  if (!entry->has_outer || !fits_card(skb, &packet, skb->len - ETH_HLEN + OUTER_BYTES) ||
      !can_hand_over(host, own, network) || !make_room(skb))
    return bpf_redirect(network->clear, 0);
  if (!write_outer(skb, entry, packet.ecn, own->ip_id)) return TC_ACT_SHOT;
  if (is_between_agents(flow)) stamp(skb, OUTER_BYTES, SENT_BY_CARD);
  own->ip_id += skb->gso_size ? skb->len / skb->gso_size + 1 : 1;
  own->handover = (typeof(own->handover)){
    generation, host->card, entry->card_mark, entry->card_priority };
  return deliver(skb, network->uplink, HANDED_OVER);
}

SEC("tc") int leave(struct __sk_buff *skb) {
  const __u32 device = skb->ifindex, ticket = skb->tc_index;
  struct settings *host = element(&settings, 0);
  struct processor *own = element(&processors, 0);
  struct network *network = element(&networks, skb->tc_classid);
  struct packet packet = {};
  if (ticket == ONLY_TRACKED) return TC_ACT_SHOT;
  if (ticket == HAS_TUNNEL_MARKS && network && device == network->uplink) return ORDINARY;
  SET(tc_index, 0);
  if (!host || !own || !network || !read_packet(skb, 0, &packet)) return ORDINARY;
  packet.head.flow.vni = network->vni;
  packet.head.flow.device = device == network->clear ? CLEAR_DEVICE : device;
  if (network->tracking == TRACKED) leave_to_tracking(&packet.head.flow);
  struct flow reply = reversed(&packet.head.flow);
  // Connection tracking must see the answer too, or it would choose the wrong timeout.
  if (is_signal(&packet))
    set_stage(&reply, packet.flags == SYN ? OPENING : stage_after(&packet), host->generation);

  struct entry *entry = &own->watched;
  if (ticket == 0 || ticket != own->leaving_ticket) return ORDINARY;
  own->leaving_ticket = 0;
  if (skb->len != own->watched_length || packet.head.dscp != entry->before.dscp) return ORDINARY;
  entry->after = packet.head;
  // The packet may have begun a tracked connection, which changes where its replies go.
  struct flow translated_reply = reversed(&entry->before.flow);
  if (!is_signal(&packet)) forget(&reply, &translated_reply);
  // A rule has lowered the segment size, which the cache does not repeat.
  if (entry->opening != packet.opening) entry->opening = 0;
  // The answer to a SYN goes the way of the packets after it. A stray one would pass without NAT.
  if (!share(entry, network) && is_signal(&packet) && !entry->answers_syn) return ORDINARY;
  // Older kernels can't clear the marks of tunnel offload, which must not reach another card.
  if (device == network->clear || device == network->tunnel || device == network->uplink)
    entry->has_outer = false;
  remember(entry);
  if (device == network->clear && entry->before.flow.device != CLEAR_DEVICE)
    own->card_ticket = give_ticket(skb, own);
  return ORDINARY;
}

// The programs in the host's namespace.

SEC("tc") int to_card(struct __sk_buff *skb) {
  struct processor *own = element(&processors, 0);
  if (!own || !take_over(skb, own)) return ORDINARY;
  SET(mark, own->handover.mark);
  SET(priority, own->handover.priority);
  return bpf_redirect(own->handover.device, 0);
}

SEC("tc") int leave_card(struct __sk_buff *skb) {
  if (skb->tc_index == 0) return ORDINARY;
  struct settings *host = element(&settings, 0);
  struct processor *own = element(&processors, 0);
  // A container has forwarded the packet. A card with tunnel offload may refuse it.
  if (host && skb->tc_index == HAS_TUNNEL_MARKS) host->are_marks_passed_on = true;
  if (!host || !own || skb->tc_index != own->card_ticket) return ORDINARY;
  own->card_ticket = 0;
  SET(tc_index, 0);
  struct entry *entry = &own->watched;
  bool is_forwarded = skb->ingress_ifindex != 0;
  if (is_forwarded || skb->len != own->watched_length + OUTER_BYTES) return ORDINARY;
  if (skb->vlan_present || !read_outer(skb, host->vxlan_port, &entry->outer)) return ORDINARY;
  if (bpf_ntohl(entry->outer.vni) >> 8 != entry->after.flow.vni) return ORDINARY;
  if (!may_use_card(&entry->after.flow, entry->outer.ip.daddr)) return ORDINARY;
  generalize(&entry->outer);
  entry->card_mark = skb->mark;
  entry->card_priority = skb->priority;
  entry->has_outer = true;
  remember(entry);
  return ORDINARY;
}

// BPF_F_ADJ_ROOM_DECAP_L3_IPV6 and _L4_UDP, which the headers of Linux 6.1 lack.
#define INNER_IS_IPV6 (1 << 8)
#define CLEAR_TUNNEL_MARKS (1 << 10)

// Returns false if the kernel has no memory.
INLINE bool remove_outer(struct __sk_buff *skb, bool is_ipv6) {
  __u64 flags = BPF_F_ADJ_ROOM_FIXED_GSO | (is_ipv6 ? INNER_IS_IPV6 : 0);
  if (!skb->gso_size) return !bpf_skb_adjust_room(skb, -OUTER_BYTES, BPF_ADJ_ROOM_MAC, flags);
  // Segments are checked before they are merged, and the merged packet may have no valid checksum.
  flags |= BPF_F_ADJ_ROOM_NO_CSUM_RESET;
  long error = bpf_skb_adjust_room(skb, -OUTER_BYTES, BPF_ADJ_ROOM_MAC, flags | CLEAR_TUNNEL_MARKS);
  if (error != -EINVAL) return !error;
  // Older kernels lack that flag. If `leave_card` sees such a packet, large ones take the VXLAN
  // device until the next generation.
  SET(tc_index, HAS_TUNNEL_MARKS);
  return !bpf_skb_adjust_room(skb, -OUTER_BYTES, BPF_ADJ_ROOM_MAC, flags);
}

SEC("tc") int arrive_card(struct __sk_buff *skb) {
  struct settings *host = element(&settings, 0);
  struct processor *own = element(&processors, 0);
  struct outer outer = {};
  struct packet packet = {};
  struct flow *flow = &packet.head.flow;
  if (!host || !own || !read_outer(skb, host->vxlan_port, &outer)) return ORDINARY;
  if (!read_packet(skb, OUTER_BYTES, &packet)) return ORDINARY;
  if (is_left_out(skb, OUTER_BYTES, flow, ANSWER)) return ORDINARY;
  // For the same reason as in SET.
  barrier_var(skb);
  flow->vni = bpf_ntohl(outer.vni) >> 8;
  const __u32 generation = host->generation, ecn = outer.ip.tos & ECN_BITS;
  bool is_plain = fits_card(skb, &packet, skb->len - ETH_HLEN) && (ecn == 0 || ecn == packet.ecn) &&
                  !(skb->gso_size && host->are_marks_passed_on);
  generalize(&outer);

  struct entry *entry = &own->found;
  enum advice advice = look_up(&packet, generation, entry);
  if (advice == WATCH && is_plain && may_use_card(flow, outer.ip.saddr)) {
    // If the host has decrypted the packet with IPsec, a clear copy must not pass in its place.
    struct bpf_xfrm_state ipsec;
    if (bpf_skb_get_xfrm_state(skb, 0, &ipsec, sizeof ipsec, 0) == 0) return ORDINARY;
    __u32 ticket = give_ticket(skb, own);
    struct arrival *arrival = element(&arrivals, ticket % ARRIVALS);
    if (arrival) *arrival = (struct arrival){ *flow, outer, generation, ticket };
  }
  if (advice != REPEAT || !entry->has_outer) return ORDINARY;
  if (is_shared(entry)) outer.udp.source = entry->outer.udp.source;
  if (!IS_EQUAL(entry->outer, outer)) return ORDINARY;
  // The flow's next packets would overtake this one, so they take the VXLAN device too.
  if (!is_plain) return forget(&entry->before.flow, NULL), ORDINARY;
  struct network *network = element(&networks, entry->network);
  if (!network || !can_hand_over(host, own, network)) return ORDINARY;

  count(skb, flow->vni, outer.ip.saddr);
  if (!remove_outer(skb, flow->is_ipv6) || write_ethernet(skb, 0, &entry->before) ||
      !rewrite(skb, &entry->before, &entry->after))
    return TC_ACT_SHOT;
  const bool is_trial = is_between_agents(flow);
  if (is_trial) stamp(skb, 0, TAKEN_FROM_CARD);
  own->handover = (typeof(own->handover)){
    generation, entry->after.flow.device, .is_trial = is_trial };
  return deliver(skb, network->host_uplink, HANDED_OVER);
}

// Filters outlive the agent, so they only call the programs above through `programs`. The kernel
// empties that map when the agent ends. So no cache runs without an agent that can end its entries.
#define FILTER(name, index) SEC("tc") int name##_filter(struct __sk_buff *skb) { \
    bpf_tail_call(skb, &programs, index); return ORDINARY; }
FILTER(arrive, 0)
FILTER(leave, 1)
FILTER(to_card, 2)

char _license[] SEC("license") = "Apache-2.0";
