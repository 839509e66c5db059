import type { HostName } from '../../model/host.ts';

interface SimulatedGuest {
  readonly name: HostName;
  readonly address: string;
  /** The guest's image on dom0. Default: /guests/NAME.img. The files inside the image are in DIR/NAME. */
  readonly disk?: string;
}

export interface SimulatorOptions {
  readonly directory: string;
  readonly guests: readonly SimulatedGuest[];
  /** The files that dom0's SSH client uses to log in to the guests. */
  readonly login: { readonly key: string; readonly knownHosts: string };
  /** How long a guest takes to boot, in wall-clock ms. All cluster delays scale with this value. */
  readonly bootTime?: number;
}
