import type { SimulatedMachine } from './world.ts';
import {
  appendChild,
  getChildElements,
  findDescendants,
  renderCompactXml,
  parseXmlRoot,
  parseXmlRootCached,
  removeElement,
  XmlElement,
} from './xml.ts';

/** Where each node stores its copy of the CIB. */
export const cibPath = '/var/lib/pacemaker/cib/cib.xml';
const sections = ['configuration', 'crm_config', 'nodes', 'resources', 'constraints', 'status'] as const;

export const isCibSection = (text: string): boolean => (sections as readonly string[]).includes(text);

/** Renders the CIB that Pacemaker 2.1.5 creates on first start, including the properties that it sets itself. */
function renderInitialCib(cluster: string, nodes: readonly { id: number; name: string }[], watchdog: boolean): string {
  const properties = {
    'have-watchdog': String(watchdog),
    'dc-version': '2.1.5-a3f44794f94',
    'cluster-infrastructure': 'corosync',
    'cluster-name': cluster,
  };
  const pairs = Object.entries(properties).map(
    ([name, value]) => `<nvpair id="cib-bootstrap-options-${name}" name="${name}" value="${value}"/>`,
  );
  const list = nodes.map(({ id, name }) => `<node id="${id}" uname="${name}"/>`);
  return (
    '<cib crm_feature_set="3.16.2" validate-with="pacemaker-3.9" epoch="5" num_updates="0" admin_epoch="0">' +
    `<configuration><crm_config><cluster_property_set id="cib-bootstrap-options">${pairs.join('')}` +
    `</cluster_property_set></crm_config><nodes>${list.join('')}</nodes>` +
    '<resources/><constraints/></configuration><status/></cib>'
  );
}

/** The cluster configuration. Every node stores a copy, and the one with the highest epoch wins. */
export class Cib {
  #root: XmlElement;
  /** The source of `#root` while that element is still shared with other instances. */
  #sharedXml: string | undefined;

  constructor(members: readonly SimulatedMachine[], cluster: string, nodes: readonly { id: number; name: string }[]) {
    const watchdog = members.some(({ state }) => state.services.sbd?.active === 'active');
    const epoch = (xml: string) => Number(/ epoch="(\d+)"/.exec(xml)?.[1]);
    const [newest] = members.flatMap(({ tree }) => tree.readText(cibPath) ?? []).sort((a, b) => epoch(b) - epoch(a));
    this.#sharedXml = newest ?? renderInitialCib(cluster, nodes, watchdog);
    this.#root = parseXmlRootCached(this.#sharedXml);
  }

  /** Copy-on-write: every method that modifies the configuration must call this first. */
  #unshare(): void {
    if (this.#sharedXml !== undefined) this.#root = parseXmlRoot(this.#sharedXml);
    this.#sharedXml = undefined;
  }

  get text(): string {
    return this.render();
  }

  /** Renders the output of `cibadmin -Q`, optionally limited to one section as with `-o`. */
  render(section = 'cib'): string {
    return `${renderCompactXml(section === 'cib' ? this.#root : (this.section(section) ?? this.#root))}\n`;
  }

  section(name: string): XmlElement | undefined {
    return [this.#root, ...getChildElements(this.#root, 'configuration')].flatMap((element) =>
      getChildElements(element, name),
    )[0];
  }

  findAll(name: string): readonly XmlElement[] {
    return findDescendants(this.#root, name);
  }

  /** Returns the nvpair elements that define a cluster property. Each property set may have one. */
  findPropertyPairs(name: string): readonly XmlElement[] {
    const section = this.section('crm_config');
    const pairs = section ? findDescendants(section, 'nvpair') : [];
    return pairs.filter((pair) => pair.attributes.name === name);
  }

  /** Returns the value of a cluster property, such as stonith-enabled. */
  property(name: string): string | undefined {
    return this.findPropertyPairs(name)[0]?.attributes.value;
  }

  /** Whether stonith-enabled is on, in any of the spellings that Pacemaker accepts. */
  get isFencingEnabled(): boolean {
    return !/^(false|off|no|n|0)$/i.test(this.property('stonith-enabled') ?? 'true');
  }

  /** Updates a cluster property where it is defined, or else adds it to the default property set. */
  setProperty(name: string, value: string): void {
    this.#unshare();
    const [pair] = this.findPropertyPairs(name);
    const section = this.section('crm_config');
    if (pair) pair.attributes.value = value;
    else if (section) {
      const id = 'cib-bootstrap-options';
      const set = new XmlElement('cluster_property_set', { id });
      appendChild(set, new XmlElement('nvpair', { id: `${id}-${name}`, name, value }));
      merge(section, new XmlElement('crm_config', {}, [set]), true);
    }
    this.#incrementEpoch();
  }

  removeProperty(name: string): void {
    this.#unshare();
    removeElement(this.findPropertyPairs(name)[0]);
    this.#incrementEpoch();
  }

  /**
   * `cibadmin --modify`: merges elements with the same name and ID (Pacemaker, lib/common/xml.c, update_xml_child).
   * @returns false if an element is missing and `create` (`--allow-create`) is not set
   * @throws Error if `xml` is malformed
   */
  modify(section: string, xml: string, create: boolean): boolean {
    this.#unshare();
    const target = this.section(section);
    const update = parseXmlRoot(xml);
    if (!target || update.name !== section) return false;
    const merged = merge(target, update, create);
    this.#incrementEpoch();
    return merged;
  }

  /**
   * `cibadmin --replace`. Accepts either the section itself or a complete CIB.
   * @throws Error if `xml` is malformed
   */
  replace(section: string, xml: string): void {
    this.#unshare();
    const given = parseXmlRoot(xml);
    const target = this.section(section);
    const update = given.name === section ? given : findDescendants(given, section)[0];
    if (target && update) target.children = [...update.children];
    for (const child of update?.children ?? []) if (target) child.parent = target;
    this.#incrementEpoch();
  }

  /** Removes a node and returns whether it existed. */
  removeNode(uname: string): boolean {
    this.#unshare();
    const node = this.findAll('node').find((element) => element.attributes.uname === uname);
    removeElement(node);
    this.#incrementEpoch();
    return node !== undefined;
  }

  /** Adds new members to the configuration, as Pacemaker's controller does. */
  addNodes(nodes: readonly { id: number; name: string }[]): void {
    const known = getChildElements(this.section('nodes')).map((element) => element.attributes.uname);
    const joined = nodes.filter(({ name }) => !known.includes(name));
    if (joined.length === 0) return;
    this.#unshare();
    const section = this.section('nodes');
    for (const { id, name } of joined)
      if (section) appendChild(section, new XmlElement('node', { id: String(id), uname: name }));
  }

  #incrementEpoch(): void {
    this.#root.attributes.epoch = String(Number(this.#root.attributes.epoch) + 1);
  }

  store(members: readonly SimulatedMachine[]): void {
    for (const { tree } of members) tree.write(cibPath, this.text, 0o600);
  }
}

function merge(target: XmlElement, update: XmlElement, create: boolean): boolean {
  Object.assign(target.attributes, update.attributes);
  return getChildElements(update).every((child) => {
    const found = getChildElements(target, child.name).find((element) => element.attributes.id === child.attributes.id);
    if (found) return merge(found, child, create);
    if (create) appendChild(target, child);
    return create;
  });
}
