#!/usr/bin/env python3
# Usage: check-disk-unused.py DISK
# Exits with 1 if a running domain uses DISK under any of its names, or if xl cannot list the domains.
import json
import os
import subprocess
import sys

disk = sys.argv[1]
try:
    configs = [domain['config'] for domain in json.loads(subprocess.check_output(['xl', 'list', '-l']))]
    for config in configs:
        paths = [entry.get('pdev_path') or '' for entry in config.get('disks', [])]
        if os.path.realpath(disk) in map(os.path.realpath, paths):
            sys.exit(f'{disk} is used by domain {config["c_info"].get("name")}')
except (OSError, ValueError, KeyError, TypeError, subprocess.CalledProcessError) as error:
    sys.exit(f'cannot tell from xl list -l whether another domain uses {disk}: {error}')
