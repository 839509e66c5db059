#!/bin/sh
# Passes if every guest accepts a login.
exec lab ssh --all -- true
