#!/bin/sh
# Usage: check-links.sh DIRECTORY…
# Exits with 46 if an unprivileged user's symlink redirects one of the paths, which need not exist. Changes nothing.
. ../hosts/enter-directory.sh

for directory; do enter_directory "$directory" '' || :; done
