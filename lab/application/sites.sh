#!/bin/bash
# Sites behind NAT for the hosts of hosts.sh. A site is the bridge `lan-SITE` and a router, which is 192.168.1.1 in all of them.
# Source this file inside a world, or call a function as `sites.sh FUNCTION ARGUMENT…`.

at_router() { nsenter --net="$world/router-$1" "${@:2}"; }

# add_site SITE PUBLIC-ADDRESS [UPLINK]: its router takes no connection from outside. UPLINK is the bridge of another site.
add_site() {
  touch "$world/router-$1"
  unshare --net="$world/router-$1" true
  ip -batch - <<END
link add lan-$1 type bridge
link add wan-$1 type veth peer name wan netns $world/router-$1
link add in-$1 type veth peer name lan netns $world/router-$1
link set wan-$1 master ${3:-br0} up
link set in-$1 master lan-$1 up
link set lan-$1 up
END
  at_router "$1" ip -batch - <<END
link set wan up
link set lan up
address add 192.168.1.1/24 dev lan
END
  at_router "$1" sysctl -qw net.ipv4.ip_forward=1 net.ipv4.conf.{all,default}.rp_filter=0
  at_router "$1" nft -f - <<END
table ip router {
  chain input { type filter hook input priority 0; iifname wan drop; }
  chain inbound { type nat hook prerouting priority -100; }
  chain outbound { type nat hook postrouting priority 100; oifname wan masquerade; }
  chain others { type filter hook prerouting priority -400; }
  chain untracked { type filter hook prerouting priority -300; }
  chain limits { type filter hook forward priority -1; }
  chain loss { type filter hook forward priority 0; }
}
END
  set_address "$1" "$2"
}

# set_address SITE PUBLIC-ADDRESS: the router forgets all connections, as it does when its provider gives it a new address.
set_address() {
  at_router "$1" ip -batch - <<END
address flush dev wan
link set wan down
link set wan up
address add $2/24 dev wan
END
  # Neighbors remember the former address for a minute. A forwarded packet for it would make the router answer from there for good.
  at_router "$1" nft "flush chain ip router others; add rule ip router others iifname wan ip daddr != $2 drop"
}

# set_ports SITE kept|random: with random ports, each connection has another one, so that nobody can punch a hole.
set_ports() {
  local flags=
  [ "$2" = kept ] || flags=fully-random
  at_router "$1" nft "flush chain ip router outbound; add rule ip router outbound oifname wan masquerade $flags"
  set_address "$1" "$(at_router "$1" ip -o -4 address show dev wan | sed -E 's|.*inet ([0-9.]+).*|\1|')"
}

# limit SITE [RULE]: the router drops what matches. Without a rule, it drops nothing.
limit() {
  at_router "$1" nft "flush chain ip router limits${2:+; add rule ip router limits $2 drop}"
}

# behind_carrier SITE CARRIER ADDRESS: a new site whose router has this address in the site of its provider.
behind_carrier() {
  add_site "$1" "$3" "lan-$2"
  at_router "$2" ip address replace "${3%.*}.254/24" dev lan
  at_router "$1" ip route add default via "${3%.*}.254"
}

# only_ipv6 SITE NUMBER: the router is 3ffe:ffff::NUMBER outside, and its network is 3ffe:ffff:NUMBER::/64. That retired range
# counts as public.
only_ipv6() {
  at_router "$1" sysctl -qw net.ipv6.conf.all.forwarding=1
  at_router "$1" ip address add "3ffe:ffff::$2/64" dev wan nodad
  at_router "$1" ip address add "3ffe:ffff:$2::1/64" dev lan nodad
  at_router "$1" nft 'table ip6 router { chain closed { type filter hook forward priority 0; iifname wan ct state new drop; }; }'
}

# forward SITE ADDRESS [TCP-PORT]: without a port it forwards everything, as the 1:1 NAT of a cloud does.
forward() {
  at_router "$1" nft "add rule ip router inbound iifname wan ${3:+tcp dport $3} dnat to $2"
}

# delay SITE MILLISECONDS PERCENT COMMAND…: delays the packets that leave the site, and loses some in both directions. COMMAND is
# `node delay.mjs`, since not all kernels have netem. It lasts until the input is closed.
delay() {
  at_router "$1" "${@:4}" delay "$2" | {
    # Only when it is ready, or the site would be cut off meanwhile.
    read -r
    at_router "$1" ip -batch - <<END
link set delay txqueuelen 10000 up
route add default dev delay table 100
END
    # A packet passes the router twice. Only the second pass counts for NAT and loss.
    at_router "$1" ip rule add fwmark 1 table 100
    at_router "$1" nft -f - <<END
add rule ip router untracked iifname lan meta mark set 1 notrack
add rule ip router loss iifname != lan numgen random mod 100 < $3 drop
END
    cat
  }
  at_router "$1" nft 'flush chain ip router untracked; flush chain ip router loss'
  at_router "$1" ip rule delete fwmark 1 table 100
}

if [ "${BASH_SOURCE[0]}" = "$0" ]; then
  set -euo pipefail
  "$@"
fi
