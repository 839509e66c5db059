import type { ConfigError } from '../../../config/config-errors.ts';
import type { Guest, Lab } from '../../../config/lab.ts';
import { renderMarkerLine } from '../../../formats/ownership-marker.ts';
import type { CommandChange } from '../../../model/change.ts';
import { toInlineScript } from '../../../model/sh.ts';
import { joinWithAnd } from '../../../util/text.ts';
import checkDiskUnused from './check-disk-unused.py';

/*
 * `xl create` leaves two processes behind: a monitor, and the QEMU that serves the disks. In the caller's cgroup
 * they would be killed when the login session or fence daemon exits, disconnecting the guest's disks. Each guest
 * therefore has a systemd unit, which stays active for the lifetime of these processes, and thus of the domain.
 */

/**
 * Returns a guest's unit name. Dots are replaced, or systemctl would treat a guest named `db.target` as a target.
 */
export const getXlGuestUnitName = ({ name }: Pick<Guest, 'name'>): string => `lab-guest-${name.replaceAll('.', '_')}`;

/** Finds the guests that would share a unit, such as db.a and db_a. */
export const findUnitNameClashes = ({ guests }: Lab): readonly ConfigError[] =>
  [...Map.groupBy(guests, getXlGuestUnitName)].flatMap(([unit, sharing]) =>
    sharing.slice(1).map(({ name }) => ({
      path: ['guests', name],
      at: 'key',
      message: `${joinWithAnd(sharing.map((guest) => guest.name))} would share the systemd unit ${unit}`,
      hint: 'rename one of them, so that the names differ in more than dots and underscores',
    })),
  );

/** Quotes one argument of a unit's command. systemd decodes C escapes, and expands $ and % (systemd.service(5)). */
const quoteUnitArgument = (text: string) => JSON.stringify(text).replace(/[$%]/g, '$&$&');

/** Returns the file where xendomains saves a domain's memory (XENDOMAINS_SAVE in /etc/default/xendomains). */
export const xendomainsSavePath = ({ name }: Pick<Guest, 'name'>): string => `/var/lib/xen/save/${name}`;

/** How long a guest's unit may take to start or stop. */
export const xlGuestUnitTimeoutMs = 600_000;

/**
 * Renders a guest's systemd unit.
 *
 * - It shuts the guest down before xendomains stops. xendomains would save the guest and restore it later, and a
 *   node must not return with stale memory after the cluster has moved on.
 * - It refuses to start while another domain is using the guest's disk. The script is part of the unit, so that
 *   `systemctl start` and the fence daemon need no other file.
 * - It only stops a domain with the guest's UUID, because someone else may have taken the name.
 * - With a single `-w`, xl would return before the domain is gone. A guest that does not shut down is powered off.
 */
export const renderXlGuestUnit = (
  lab: Lab,
  guest: Guest,
  create: CommandChange,
): string => `${renderMarkerLine(lab.name)}
[Unit]
Description=Guest ${guest.name} of the lab ${lab.name}
After=xendomains.service
PartOf=xendomains.service
AssertPathExists=!${xendomainsSavePath(guest)}
StartLimitIntervalSec=0

[Service]
Type=forking
GuessMainPID=no
ExecStartPre=python3 -I -c ${quoteUnitArgument(toInlineScript(checkDiskUnused))} ${quoteUnitArgument(guest.disk)}
ExecStart=${create.argv.join(' ')}
ExecStop=-sh -c 'xl list -v ${guest.name} | grep -qi ${guest.uuid} && \\
  (timeout 120 xl shutdown -w -w ${guest.name} || xl destroy ${guest.name})'
TimeoutSec=${xlGuestUnitTimeoutMs / 1000}
`;
