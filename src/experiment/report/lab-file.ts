import { isAlias, isScalar, parseDocument, Scalar, visit } from 'yaml';
import { redactSecretsInData } from '../../model/redact.ts';

/**
 * Renders lab.yaml for a report. Comments are left out, because nothing marks a password in one. Values are redacted
 * before they are rendered, because YAML has many ways to write the same text.
 */
export function renderSharedLabFile(source: string): string {
  const document = parseDocument(source, { schema: 'failsafe' });
  document.comment = document.commentBefore = null;
  const redact = (node: Scalar, key = '') => {
    const value = redactSecretsInData({ [key]: node.value })[key];
    if (value !== node.value && node.type === Scalar.BLOCK_FOLDED) node.type = Scalar.BLOCK_LITERAL;
    node.value = value;
  };
  visit(document, {
    Pair(_, { key, value }) {
      const node = isAlias(value) ? value.resolve(document) : value;
      if (isScalar(node)) redact(node, String(key));
    },
    Node(_, node) {
      node.comment = node.commentBefore = null;
      if (isScalar(node)) redact(node);
    },
  });
  return document.toString({ lineWidth: 0 });
}
