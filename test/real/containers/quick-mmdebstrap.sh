#!/bin/sh
# Stands for mmdebstrap(1) in cache.test.ts. It takes the files of the new system from the image with the same name in
# the cache $WHOLE_CACHE. The last argument is the directory of the system: …/NAME.new/root…
for target; do :; done
image=${target%.new/root*}
mkdir -p "${target%/*}"
exec cp -alT "$WHOLE_CACHE/${image##*/}/${target#"$image.new/"}" "$target"
