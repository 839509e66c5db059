#!/bin/sh
# A health check that is always healthy, and names molly as the leader.
echo molly
