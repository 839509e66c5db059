#!/bin/sh
# Usage: read-meta.sh 'RESOURCE...' 'NAME...' < CIB
# Prints "RESOURCE NAME VALUE" for each meta attribute, with the value that is in effect (crm_resource(8)). The value is
# empty if nothing sets it.
set -ef
CIB_file=$(mktemp)
export CIB_file
trap 'rm -f "$CIB_file"' EXIT
cat > "$CIB_file"
for resource in $1; do
  for name in $2; do
    value=$(crm_resource --resource "$resource" --meta --get-parameter "$name")
    printf '%s %s %s\n' "$resource" "$name" "$value"
  done
done
