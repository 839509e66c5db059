/*
 * Named IDs for code outside recipes/, which must not hard-code chapter numbers.
 * This file has no imports, so any layer can use it.
 */

/** The chapter IDs accepted by `lab up --only`. */
export const chapterIds = {
  prerequisites: '0',
  fencingKey: '1',
  diskImages: '2',
  baseImage: '3',
  guestDefinitions: '4',
  guestConfiguration: '5',
  boot: '6',
  fenceDaemon: '7',
  fenceTest: '8',
  cluster: '9',
  sharedStorage: '10',
  health: '11',
} as const;

/** The IDs of steps that other code refers to, mostly as pending dependencies in a `NotReadyError`. */
export const stepIds = {
  fencingKey: '1.key',
  install: '3.install',
  clone: (guest: string) => `4.clone-${guest}`,
  domainFile: (guest: string) => `4.domain-file-${guest}`,
  nodesOnline: '9.online',
  resourcesHealthy: 'resources.healthy',
} as const;

/** The ID of the chapter that lists the edits to lab.yaml at the start of a plan. */
export const preflightChapterId = 'preflight';

/** The ID of the chapter that creates and starts the hosts, in a place that does so. */
export const hostsChapterId = 'sandbox';
