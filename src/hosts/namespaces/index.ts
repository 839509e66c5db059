import type { Argv } from '../../model/host.ts';
import { toInlineScript } from '../../model/sh.ts';
import bootSource from './boot.pl';
import gatherSource from './gather-mounts.pl';
import runWithCleanEnvScript from './run-with-clean-env.pl';

/*
 * Boots an OS from a directory in new namespaces (namespaces(7)) by running gather-mounts.pl and then boot.pl. This
 * is how both sandbox hosts and the containers inside them are started. In this folder, "instance" means either of the
 * two, and "machine" is whatever the instance runs on. An instance's directory contains:
 * - host/root: the read-only root filesystem, shared between instances
 * - layers: symlinks to additional read-only layers
 * - changes: the instance's writable layer
 */

/** The Perl script that assembles an instance's root filesystem and starts its systemd. */
export const namespaceBootScript = bootSource;

/** The Perl script that mounts what an instance needs from the machine before it boots. */
export const gatherMountsScript = gatherSource;

/**
 * Wraps a command so that it runs without the user's environment variables, open files and keyring. These must be
 * dropped before entering a sandbox, where root may have replaced any program, including env(1).
 * @param variables - the complete new environment, such as `HOME=/root`
 */
export const sanitizedEnvArgv = (variables: readonly string[], argv: Argv): Argv => [
  // Stop perl from warning about a locale that is not installed.
  'env',
  'LC_ALL=C',
  'perl',
  '-e',
  toInlineScript(runWithCleanEnvScript),
  ...variables,
  ...argv,
];
