#!/bin/sh
# Installs the timer that runs "holdfast operator refresh", and tries its service. Run it as root.
set -eu
cd "$(dirname "$0")"
install -m 0644 holdfast-refresh.service holdfast-refresh.timer /etc/systemd/system
systemctl daemon-reload
systemctl enable --quiet --now holdfast-refresh.timer
cursor=$(journalctl --lines=1 --show-cursor | sed -n 's/^-- cursor: //p')
systemctl start holdfast-refresh.service 2>/dev/null && has_failed='' || has_failed=yes
journalctl --sync
log=$(journalctl --quiet --output=cat --identifier=holdfast ${cursor:+"--cursor=$cursor"})
case $has_failed$log in
  yes*'nothing was published yet'*) echo 'The timer is installed. Its service reaches the log, which has no entry yet.' ;;
  yes*) printf '%s\n' "$log" 'error: the timer is installed, but its service fails: see journalctl -u holdfast-refresh' >&2; exit 1 ;;
  *) printf '%s\n' "$log" 'holdfast-refresh.timer renews the cosignatures every day.' ;;
esac
