import { execFileSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { onTestFinished } from 'vitest';
import { type HostChannel, localChannel } from '../../../../src/hosts/channel.ts';
import { ShellHost } from '../../../../src/hosts/shell-host.ts';
import { createTempDirectory } from '../../../cli/process.ts';

/* A cluster that exists only as a CIB file, on which Pacemaker's own tools work (package pacemaker-cli-utils). */

export const nodeNames = ['a', 'b', 'c'];

export const pairsXml = (kind: string, text: string, rule = '', attributes = '') =>
  `<${kind} ${attributes}>${rule}${text.replace(/(\S+)=(\S+)/g, '<nvpair name="$1" value="$2"/>')}</${kind}>`;
export const metaXml = (text: string, rule = '') => pairsXml('meta_attributes', text, rule);
export const ruleXml = (condition: string, attributes = 'score="INFINITY"') =>
  `<rule ${attributes}>${condition}</rule>`;
export const dummyXml = (id: string, content = '', type = 'Dummy') =>
  `<primitive id="${id}" class="ocf" provider="heartbeat" type="${type}">${content}</primitive>`;

export interface CibSections {
  readonly properties?: string;
  /** Each node's attributes, such as `site=north`. */
  readonly nodes?: Readonly<Record<string, string>>;
  /** The name of a remote node, whose connection must be among the resources. */
  readonly remoteNode?: string;
  readonly resources: string;
  readonly constraints?: string;
  /** Tags and defaults. */
  readonly others?: string;
}

/** Renders a CIB, giving an ID to every element that needs one. */
function renderCib(sections: CibSections): string {
  const { properties = '', nodes = {}, remoteNode, resources, constraints = '', others = '' } = sections;
  const nodeElements = nodeNames.map(
    (name, n) => `<node id="${n + 1}" uname="${name}">${pairsXml('instance_attributes', nodes[name] ?? '')}</node>`,
  );
  if (remoteNode) nodeElements.push(`<node id="${remoteNode}" uname="${remoteNode}" type="remote"/>`);
  const cib = `<cib crm_feature_set="3.16.1" validate-with="pacemaker-3.9" admin_epoch="0" epoch="1" num_updates="0"
    have-quorum="1"><configuration>
    <crm_config>${pairsXml('cluster_property_set', `stonith-enabled=false ${properties}`)}</crm_config>
    <nodes>${nodeElements.join('')}</nodes><resources>${resources}</resources>
    <constraints>${constraints}</constraints>${others}</configuration><status/></cib>`;
  const needsId =
    /<(nvpair|op|rule|\w*expression|\w+_attributes|\w+_set|rsc_(?!defaults)\w+)(?=[ />])(?![^>]* id[=-])/g;
  let count = 0;
  return cib.replace(needsId, (tag) => `${tag} id="id-${++count}"`);
}

/** Creates a cluster whose nodes are online, and whose resources have started wherever they can. */
export function createClusterInFile(sections: CibSections) {
  const directory = createTempDirectory();
  const [path, graphPath] = [join(directory, 'cib.xml'), join(directory, 'graph.xml')];
  writeFileSync(path, renderCib(sections));
  /** Lets the scheduler act, and saves its transition graph. */
  const transition = (...events: readonly string[]) => {
    const files = [`--xml-file=${path}`, `--save-output=${path}`, `--save-graph=${graphPath}`];
    execFileSync('crm_simulate', ['--simulate', '--quiet', ...files, ...events], { stdio: 'pipe' });
  };
  transition(...nodeNames.map((name) => `--node-up=${name}`));

  const channel: HostChannel = {
    ...localChannel,
    wrap: (...args) => ['env', `CIB_file=${path}`, ...localChannel.wrap(...args)],
  };
  const host = new ShellHost('a', () => Promise.resolve(channel));
  onTestFinished(() => host.close());
  return { host, path, graphPath, transition };
}
