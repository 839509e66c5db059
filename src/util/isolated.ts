import type { Argv } from '../model/host.ts';
import runIsolatedScript from './run-isolated.sh';
import { sh } from '../model/sh.ts';

const unshareFlags = ['--mount', '--net', '--ipc', '--uts', '--pid', '--fork', '--kill-child'];

/** Wraps a command so that it cannot use the network, reach a daemon or modify the host's files. */
export const buildIsolatedArgv = (argv: Argv): Argv => ['unshare', ...unshareFlags, ...sh(runIsolatedScript, ...argv)];
