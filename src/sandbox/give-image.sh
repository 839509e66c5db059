#!/bin/sh
# Usage: give-image.sh FIRST_ID COUNT DIRECTORY
# Gives the files of an image to the boxes of root.
. ./to-box.sh
to_box "$@"
