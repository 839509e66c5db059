import { XmlEditor } from '../../../formats/xml-editor.ts';
import { type Element, getChildElements, XmlElement } from '../../../formats/xml.ts';
import { findElementsByTag, getElementId } from './cib-attributes.ts';

/**
 * A copy of a cluster's CIB with which to ask the scheduler a question (crm_simulate(8)). Every node is online, nothing
 * has run or failed yet, and nothing is fenced.
 */
export class TrialCib {
  readonly editor: XmlEditor;
  readonly configuration: Element;
  readonly #status: Element;
  #lastId = 0;

  /**
   * @param keptProperties - the cluster properties that stay in effect, besides the name that rules may test
   * @throws InvalidInputError if the text is not a CIB
   */
  constructor(cib: string, keptProperties: readonly string[] = []) {
    this.editor = new XmlEditor(cib, 'cib', 'the CIB', '"');
    const { root } = this.editor;
    this.configuration = this.editor.put(root, 'configuration');
    this.#status = this.editor.put(root, 'status');
    this.editor.set(root, { 'have-quorum': 1 });

    this.unset(this.getSection('crm_config'), (name) => !['cluster-name', ...keptProperties].includes(name));
    this.addPairs(this.getSection('crm_config'), 'cluster_property_set', { 'stonith-enabled': 'false' });

    for (const history of findElementsByTag(this.#status, 'lrm')) this.editor.remove(history);
    this.unsetNodeAttributes((name) => /^(fail-count-|last-failure-|master-|#health|shutdown$|terminate$)/.test(name));
    const online = { in_ccm: 'true', crmd: 'online', join: 'member', expected: 'member' };
    for (const state of this.listMemberStates()) this.editor.set(state, online);
  }

  toString(): string {
    return this.editor.toString();
  }

  getSection(name: string): Element {
    return this.editor.put(this.configuration, name);
  }

  /** Adds an element with a new ID. */
  add(parent: Element, name: string, attributes: Readonly<Record<string, string>> = {}): Element {
    return this.editor.add(parent, new XmlElement(name, { id: `lab-trial-${++this.#lastId}`, ...attributes }));
  }

  addPairs(owner: Element, kind: string, values: Readonly<Record<string, string>>): void {
    const set = this.add(owner, kind);
    for (const [name, value] of Object.entries(values)) this.add(set, 'nvpair', { name, value });
  }

  /** Makes some nvpairs ineffective. They are renamed rather than removed, since an `id-ref` may point to them. */
  unset(root: Element | undefined, isMatch: (name: string) => boolean): void {
    for (const pair of findElementsByTag(root, 'nvpair')) {
      const { name } = pair.attributes;
      if (name !== undefined && isMatch(name)) this.editor.set(pair, { name: `lab-unset-${name}` });
    }
  }

  unsetNodeAttributes(isMatch: (name: string) => boolean): void {
    for (const section of [this.getSection('nodes'), this.#status]) this.unset(section, isMatch);
  }

  /** Returns the `<node_state>` of every cluster node, creating those that are missing. */
  listMemberStates(): readonly Element[] {
    const members = getChildElements(this.getSection('nodes'), 'node').filter(
      ({ attributes }) => attributes.type !== 'remote',
    );
    return members.map(({ attributes: { id = '', uname = '' } }) => {
      const existing = getChildElements(this.#status, 'node_state').find((state) => getElementId(state) === id);
      return existing ?? this.add(this.#status, 'node_state', { id, uname });
    });
  }

  /**
   * Gives every cloned primitive a promotion score on every node, as its agent would.
   * @param prefix - precedes the attributes' names
   * @param preferredNode - gets a higher score than the others
   */
  addPromotionScores(prefix = '', preferredNode?: string): void {
    const resources = this.getSection('resources');
    const clones = ['clone', 'master', 'bundle'].flatMap((kind) => getChildElements(resources, kind));
    // Each instance of a globally unique clone has a score of its own.
    const ids = clones
      .flatMap((clone) => findElementsByTag(clone, 'primitive'))
      .flatMap((primitive) => [getElementId(primitive), `${getElementId(primitive)}:0`]);
    for (const node of this.#listNodes()) {
      const score = node.attributes.uname === preferredNode ? '20000' : '10000';
      this.addPairs(node, 'instance_attributes', Object.fromEntries(ids.map((id) => [`${prefix}master-${id}`, score])));
    }
  }

  /** Returns every `<node>`. A remote node has none until it gets a permanent attribute, so those are created. */
  #listNodes(): readonly Element[] {
    const section = this.getSection('nodes');
    const names = getChildElements(section, 'node').map(({ attributes }) => attributes.uname);
    for (const { attributes } of getChildElements(this.#status, 'node_state')) {
      const { id = '', uname = id, remote_node: isRemote } = attributes;
      if (isRemote === 'true' && !names.includes(uname)) this.add(section, 'node', { id, uname, type: 'remote' });
    }
    return getChildElements(section, 'node');
  }
}
