#!/bin/sh
# Exits with 0 if the certificate in the file $1 is to be renewed: it is a week old, or a third of its life has passed.
# So one of 45 days outlasts a month of failures, and one of a day is renewed every eight hours.
dates=$(openssl x509 -in "$1" -noout -startdate -enddate 2>/dev/null) || exit 0
set -- "$1" $(echo "$dates" | cut -d= -f2 | date -f - +%s)
now=$(date +%s)
[ $((now - $(date -r "$1" +%s))) -ge $((7 * 86400)) ] || [ $((3 * (now - $2))) -ge $(($3 - $2)) ]
