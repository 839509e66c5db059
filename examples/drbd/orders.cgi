#!/bin/sh
# Appends the query string to a file on the replicated volume. Without a query string, prints the file.
set -e
file=/var/www/html/orders
if [ -n "$QUERY_STRING" ]; then
  echo "$QUERY_STRING" >> $file
  sync $file
else
  orders=$(cat $file)
fi
printf 'Content-Type: text/plain\n\n%s\n' "$orders"
