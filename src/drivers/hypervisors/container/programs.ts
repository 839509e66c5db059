import { renderShellVariables } from '../../../model/quote.ts';
import type { Lab } from '../../../config/lab.ts';
import { namespaceBootScript, gatherMountsScript } from '../../../hosts/namespaces/index.ts';
import { shareListPath } from '../../../steps/mounts/shares.ts';
import bootContainer from './boot-container.sh';
import connectNicsScript from './connect-nics.sh';
import libvirtHookScript from './libvirt-hook.sh';
import runWithLimitsScript from './run-with-limits.sh';
import { cgroupsV1Path } from './limits.ts';
import recordOomKillScript from './record-oom-kill.sh';
import mountSharesProgram from './mount-shares.pl';

/*
 * Each container has a libvirt domain, so that fence_virtd, virsh and lab can treat it like a VM. The domain's QEMU
 * runs no OS: its CPU just halts. The container itself runs under systemd, and a libvirt hook starts and stops it
 * along with the domain.
 */

/** Returns the name of the systemd unit that runs a container. */
export const getContainerUnitName = (name: string) => `container@${name}.service`;

/** The host's cgroup v2 directory that contains one for each running container. */
export const containerSlicePath = '/sys/fs/cgroup/system.slice/system-container.slice';

/** Returns the host's cgroup v2 directory for a container. */
export const getContainerCgroupPath = (name: string) => `${containerSlicePath}/${getContainerUnitName(name)}`;

/** A container's private namespaces, as unshare(1) and nsenter(1) options. */
export const containerNamespaceFlags = ['--mount', '--uts', '--ipc', '--net', '--pid', '--cgroup'];

/** The directory, next to the images, that holds the files shared by all guests. Guest names cannot contain @. */
export const sharedDirectoryName = '@shared';

const directory = '/usr/lib/cluster-lab';

/** The path of mount-shares.pl on the host. */
export const mountSharesScriptPath = `${directory}/mount-shares`;

/** Firmware for the virtual CPU, consisting entirely of HLT instructions. */
export const haltFirmwareFile = { path: `${directory}/halt.rom`, mode: 0o644, bytes: Buffer.alloc(65_536, 0xf4) };

const unshareCommand = `unshare ${containerNamespaceFlags.join(' ')} --fork --kill-child`;

/**
 * When a container reboots, its systemd is terminated by SIGHUP (reboot(2)) and this unit restarts it. On shutdown
 * the signal is SIGINT, and the unit powers off the domain. That is deferred with systemd-run, because the hook
 * stops this unit and waits for it.
 */
const unitTemplate = `[Unit]
Description=The guest %i
StartLimitIntervalSec=0

[Service]
Type=exec
Delegate=yes
ExecStart=sh ${directory}/limit %i ${unshareCommand} sh ${directory}/boot-container %i
ExecStartPost=sh ${directory}/connect %i
ExecStopPost=-sh ${directory}/note-oom-kill %i
ExecStopPost=sh -c '[ "$EXIT_STATUS" != INT ] || systemd-run --quiet --collect virsh -c qemu:///system destroy %i'
StandardOutput=append:/var/log/libvirt/qemu/guest-%i.log
StandardError=inherit
KillSignal=SIGKILL
RestartForceExitStatus=SIGHUP
`;

/**
 * Renders the variables for the scripts. SHARED_IN_GUEST is empty if there is no shared directory.
 * GUESTS lists each guest's CPU count: `molly=1 frederick=2`.
 */
const renderScriptVariables = ({ guests, sharedDirectory = '' }: Lab) =>
  renderShellVariables({
    SHARED_FILES: sharedDirectoryName,
    SHARED_IN_GUEST: sharedDirectory,
    SHARES: shareListPath,
    CGROUPS_V1: cgroupsV1Path,
    GUESTS: guests.map(({ name, vcpus }) => `${name}=${vcpus}`).join(' '),
  });

/** Lists the files that lab installs on a host to run containers. */
export const listContainerRuntimeFiles = (lab: Lab) =>
  [
    { path: '/etc/libvirt/hooks/qemu', mode: 0o755, text: libvirtHookScript },
    { path: '/etc/systemd/system/container@.service', mode: 0o644, text: unitTemplate },
    { path: `${directory}/values`, mode: 0o644, text: renderScriptVariables(lab) },
    { path: `${directory}/limit`, mode: 0o644, text: runWithLimitsScript },
    { path: `${directory}/note-oom-kill`, mode: 0o644, text: recordOomKillScript },
    { path: `${directory}/gather.pl`, mode: 0o644, text: gatherMountsScript },
    { path: `${directory}/boot.pl`, mode: 0o644, text: namespaceBootScript },
    { path: `${directory}/boot-container`, mode: 0o644, text: bootContainer },
    { path: mountSharesScriptPath, mode: 0o644, text: mountSharesProgram },
    { path: `${directory}/connect`, mode: 0o644, text: connectNicsScript },
  ].map(({ path, mode, text }) => ({ path, mode, bytes: Buffer.from(text) }));
