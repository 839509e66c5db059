#!/bin/sh
# A stub for xl and systemctl. $DOM0/domains has one file per domain, named after its ID and containing its name
# and UUID, and optionally its state. Changes are logged to $DOM0/log.
# The files `immortal`, `xl-fails`, `xl-hangs`, `xl-stops` and `stop-fails` inject failures.
# The file `starting` is a domain that its unit creates just before stopping.
cd "$DOM0" || exit
case "${0##*/} $1" in
  'xl list')
    [ ! -e xl-hangs ] || { echo 'list hangs' >> log; until [ ! -e xl-hangs ]; do sleep 0.1; done; }
    [ ! -e xl-fails ] || { echo 'cannot init xl context' >&2; exit 1; }
    printf 'Name                                        ID   Mem VCPUs\tState\tTime(s)   UUID\tReason-Code\n'
    [ ! -e xl-stops ] || exit 0
    for domain in domains/*; do
      read -r name uuid state < "$domain"
      printf '%-40s %5d %5d %5d     %s  %8.1f %s        -\n' "$name" "${domain#*/}" 512 1 "${state:--b----}" 31 "$uuid"
    done ;;
  'xl destroy')
    echo "destroy $2" >> log
    [ -e immortal ] || rm "domains/$2" ;;
  'systemctl stop')
    [ ! -e stop-fails ] || exit 1
    [ ! -e starting ] || mv starting domains/8 ;;
  'systemctl start')
    for unit; do :; done
    echo "start $unit" >> log
    cp "units/$unit" domains/9 ;;
  *) exit 1 ;;
esac
