#!/bin/sh
# Has an ACME authority sign the node's request, in the Compose service "certificate" (docs/operate/nodes.md).
#
#   renew-certificate.sh            renews if that is due
#   renew-certificate.sh --force    renews now
#   renew-certificate.sh --watch    checks each hour
set -eu
if [ "${1-}" = --watch ]; then
  trap exit TERM INT
  while true; do
    { sh "$0" || echo 'error: the certificate was not renewed: the next attempt is in an hour' >&2; sleep 3600; } &
    wait
  done
fi

etc=/etc/holdfast certificate=/var/lib/holdfast-tls/tls.pem
cd /var/lib/holdfast-acme
exec 9>lock
flock 9
order=$(cat $etc/tls.csr $etc/acme.env)
if [ "${1-}" != --force ] && [ "$order" = "$(cat last-order 2>/dev/null)" ]; then
  sh $etc/certificate-is-due.sh $certificate || exit 0
fi

set -a
ACME_SERVER=https://acme-v02.api.letsencrypt.org/directory
. $etc/acme.env
lego --accept-tos --email "$ACME_EMAIL" --server "$ACME_SERVER" --csr $etc/tls.csr --http --http.port :8080 --path . --filename tls run
install -m 0644 certificates/tls.crt $certificate.new
sync $certificate.new
mv $certificate.new $certificate
printf '%s\n' "$order" >last-order
