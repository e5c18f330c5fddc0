// The entries of the cache: how they are found, how long they live, and which packets fit them.

#pragma once
#include "packet.h"

#define LIFETIME_NS 1000000000
enum { SLOT_BITS = 14, PATH_BITS = 12 };
// In a flow, this stands for the network's clear VXLAN device, whose index the card does not know.
enum { CLEAR_DEVICE = 0 };

// What a network's firewall does with the connections on its bridge.
enum tracking { COUNTED, TRACKED, UNTRACKED };
// The indexes of devices, or 0. A filter's class is the number of its network.
struct network { __u32 vni, clear, tunnel, uplink, host_uplink, tracking; };

// An entry that is not LEARNED has only its flow and its age, and gives way to any other flow.
// OPENING: a SYN has passed the other way. CLOSING: a FIN or a reset has passed either way.
enum stage { ENDED, OPENING, CLOSING, LEARNED };

struct entry {
  struct head before, after;
  // The headers with which the flow arrives at the card, or leaves it.
  struct outer outer;
  __u64 learned_ns;
  // `largest` is the size of the packet that was watched.
  __u32 generation, largest, priority, card_mark, card_priority;
  // As in `struct packet`, if the watched packet has passed with its segment size.
  __u32 opening;
  __u16 network;
  __u8 stage, has_outer, was_bare, answers_syn;
  // A shared entry that serves only the connections which the cache has opened.
  __u8 is_beside_tracking;
};
// The kernel's hash maps reuse an element while it is read, which could misdirect a packet.
struct slot { struct bpf_spin_lock lock; struct entry entry; };

#define MAP(name, kind, key_type, value_type, size, flags) struct { \
    __uint(type, kind); __type(key, key_type); __type(value, value_type); \
    __uint(max_entries, size); __uint(map_flags, flags); } name SEC(".maps")
MAP(slots, BPF_MAP_TYPE_ARRAY, __u32, struct slot, 1 << SLOT_BITS, 0);
MAP(paths, BPF_MAP_TYPE_ARRAY, __u32, __u64, 1 << PATH_BITS, 0);

INLINE void *element(void *array, __u32 index) { return bpf_map_lookup_elem(array, &index); }

INLINE __u64 mix(__u64 hash, __u64 word) { return (hash ^ hash >> 32 ^ word) * 0x9e3779b97f4a7c15; }

INLINE __u64 hash_of(const struct flow *flow) {
  __u64 hash = 0;
  for (int at = 0; at < sizeof *flow / 8; at++) hash = mix(hash, ((__u64 *)flow)[at]);
  return hash;
}

INLINE struct slot *slot_of(const struct flow *flow) {
  return element(&slots, hash_of(flow) >> (64 - SLOT_BITS));
}

INLINE void copy_entry(struct slot *slot, struct entry *copy) {
  bpf_spin_lock(&slot->lock);
  *copy = slot->entry;
  bpf_spin_unlock(&slot->lock);
}

// No packet may pass an MTU unseen. But ports choose no MTU, so flows that differ only in them are
// one path, and learn from each other. A path's hash changes twice a second. Its word in `paths`
// has that hash, and in the last 16 bits the size of the largest packet that was watched.
INLINE __u64 path_of(const struct entry *entry, __u64 now_ns) {
  const int ports = offsetof(struct head, flow.ports) / 8;
  __u64 hash = mix(now_ns >> 29, (__u64)entry->generation << 32 | entry->before.flow.device);
  for (int at = 0; at < sizeof entry->after / 8; at++)
    hash = mix(hash, at == ports ? entry->has_outer : ((__u64 *)&entry->after)[at]);
  return hash & ~(__u64)LARGEST_IP_PACKET;
}

INLINE __u64 *word_of(__u64 path) { return element(&paths, path >> (64 - PATH_BITS)); }

INLINE __u32 largest_on(__u64 path) {
  __u64 *word = word_of(path), size = word ? *word ^ path : 0;
  return size <= LARGEST_IP_PACKET ? size : 0;
}

INLINE bool is_alive(const struct entry *entry, __u32 generation, __u64 now_ns) {
  return entry->generation == generation && now_ns - entry->learned_ns < LIFETIME_NS;
}

INLINE bool is_learned(const struct entry *entry, __u32 generation, __u64 now_ns) {
  return entry->stage == LEARNED && is_alive(entry, generation, now_ns);
}

INLINE bool fits_path(const struct packet *packet, const struct entry *entry, __u64 now_ns) {
  return packet->size <= entry->largest || packet->size <= largest_on(path_of(entry, now_ns));
}

// Until the clock ticks, a packet may be in one burst with the watched one, and overtake it.
INLINE bool may_overtake(const struct entry *entry, __u64 now_ns) {
  return now_ns == entry->learned_ns && !entry->was_bare;
}

INLINE void remember(const struct entry *entry) {
  struct slot *slot = slot_of(&entry->before.flow);
  if (!slot) return;
  bpf_spin_lock(&slot->lock);
  slot->entry = *entry;
  bpf_spin_unlock(&slot->lock);
  if (entry->was_bare || entry->largest > LARGEST_IP_PACKET) return;
  __u64 path = path_of(entry, entry->learned_ns), *word = word_of(path);
  if (word && entry->largest > largest_on(path)) *word = path | entry->largest;
}

// Replaces the entry of a flow by a stage other than LEARNED, and returns the flow's former stage.
INLINE enum stage set_stage(const struct flow *flow, enum stage stage, __u32 generation) {
  struct slot *slot = slot_of(flow);
  if (!slot) return ENDED;
  struct entry *entry = &slot->entry;
  __u64 now_ns = bpf_ktime_get_coarse_ns();
  bpf_spin_lock(&slot->lock);
  const enum stage former = is_alive(entry, generation, now_ns) ? entry->stage : ENDED;
  const bool is_own = IS_EQUAL(entry->before.flow, *flow);
  if (former != LEARNED || is_own) {
    entry->before.flow = *flow;
    entry->stage = stage, entry->generation = generation, entry->learned_ns = now_ns;
  }
  bpf_spin_unlock(&slot->lock);
  return is_own ? former : ENDED;
}

// Ends the entry of a flow, unless it turns that flow into `kept`.
INLINE void forget(const struct flow *flow, const struct flow *kept) {
  struct slot *slot = slot_of(flow);
  if (!slot) return;
  bpf_spin_lock(&slot->lock);
  bool is_kept = kept && IS_EQUAL(slot->entry.after.flow, *kept);
  if (IS_EQUAL(slot->entry.before.flow, *flow) && !is_kept) slot->entry.stage = ENDED;
  bpf_spin_unlock(&slot->lock);
}
