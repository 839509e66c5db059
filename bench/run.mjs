import { argv } from 'zx';
import { baselines } from './baselines.mjs';
import { before } from './before.mjs';
import { sandbox } from './sandbox.mjs';
import { containers } from './containers.mjs';
import { hosts } from './hosts.mjs';
import { firstImages, layer } from './images.mjs';
import { list } from './list.mjs';
import { withTempDirectory } from './measure.mjs';
import { noop } from './noop.mjs';
import { ownImage } from './own-image.mjs';
import { startUp } from './start-up.mjs';
import { accuracy, check, containerCommands, firstRun, power, vmCommands } from './targets.mjs';
import { waits } from './waits.mjs';

const help = `npm run build && npm run bench [NAME…] [-- OPTIONS]

By default, these run. All but the last compare the current build with an earlier commit:
  check         wall and CPU time of the default lab check (25 min per run)
  power         lab check --only power (3 min per run)
  commands      lab up, a no-op lab up, lab status, a dry run and the library, with containers (6 min per run)
  vm-commands   the same with two VMs (10 min per run)
  first-run     npm ci && ./lab up in a new clone, without cached images (12 min per run)
  baselines     lab up and the power scenario, compared with a bare script (3 min per run)

These measure the current build:
  accuracy      each downtime of the default lab check, compared with --jobs 1
  start-up      lab --help and a simulated lab status, compared with node -e 0
  noop          a no-op lab up over SSH, compared with equivalent ssh commands; needs root and openssh-server
  sandbox       the lifecycle of a sandboxed lab with VMs (30 min)
  hosts         lab up on two sandbox hosts, with two and three guests (30 min)
  containers    the lifecycle of a container lab, plus clusters of 16 and 32 guests (15 min)
  own-image     two containers from a Debian 14 OCI image, compared with the base image (6 min);
                needs skopeo and umoci
  layer         lab up for two containers with nodejs, compared with lab up plus apt-get (3 min)
  list          lab list with ten two-container labs, compared with node -e 0 (4 min)

These also compare it with the earlier commit:
  first-images  building the default lab's images from scratch
  waits         lab up with 2 and 16 containers, and fencing a node (3 min per run)
  before        startup, a lab's lifecycle, and the interval between faults in lab fault random (20 min)

  --commit=REV      the earlier commit (default: acd917a4, which is version 2.2.0)
  --templates=A,B   check, accuracy: the labs (default: web,postgresql,etcd)
  --hypervisor=kvm  before: the hypervisor (default: container)
  --image=NAME      own-image: the image to use, such as docker-archive:/tmp/node.tar
  --runs=3          the number of runs per command
  --guests=2,16     commands, noop: the lab sizes
  --from=nothing    sandbox: rebuild the images on every run
  --json            print JSON

Compared commands are interleaved because a machine's speed varies. Compare ratios, not seconds.
`;

const targets = {
  check,
  power,
  commands: containerCommands,
  'vm-commands': vmCommands,
  'first-run': firstRun,
  baselines,
};

const benches = {
  ...targets,
  accuracy,
  'start-up': startUp,
  noop,
  sandbox,
  hosts,
  containers,
  'own-image': ownImage,
  layer,
  'first-images': firstImages,
  list,
  waits,
  before,
};

const {
  _: positionals,
  runs = 3,
  guests = '2,16',
  from,
  commit = 'acd917a4',
  templates = 'web,postgresql,etcd',
  image,
  hypervisor = 'container',
  json,
  help: wantsHelp,
} = argv;
const names = positionals.length > 0 ? positionals : Object.keys(targets);

if (wantsHelp || names.some((name) => !Object.hasOwn(benches, name))) {
  console.log(help);
} else {
  const options = {
    runs,
    guests: String(guests).split(',').map(Number),
    templates: templates.split(','),
    from,
    commit,
    image,
    hypervisor,
  };
  const rows = await withTempDirectory(async (directory) => {
    const all = [];
    for (const name of names) {
      const measured = await benches[name]({ ...options, directory });
      if (!json) console.table(measured);
      all.push(...measured);
    }
    return all;
  });
  if (json) console.log(JSON.stringify(rows, undefined, 1));
}
