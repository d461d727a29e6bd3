#!/bin/sh
# Called by udhcpc. Of a lease it takes only the address, the router and the name servers.
case $1 in
deconfig) ip -4 address flush dev "$interface" ;;
bound | renew)
  ip address add "$ip/${mask:-32}" dev "$interface" 2>/dev/null
  if [ -n "${router-}" ]; then
    # Some clouds lease a single address, and the router is then outside of its subnet.
    ip route replace "${router%% *}" dev "$interface"
    ip route replace default via "${router%% *}"
  fi
  for server in ${dns-}; do echo "nameserver $server"; done >/run/resolv.conf
  ;;
esac
