import { type Element, getChildElements, listSelfAndDescendants } from '../../../../formats/xml.ts';
import { InvalidInputError } from '../../../../model/errors.ts';
import { createLocator } from '../../../../util/locator.ts';
import { listReferences } from './links.ts';
import { parseUserConfiguration } from './user-configuration.ts';

const listDefinedIds = (configuration: Element) =>
  ['resources', 'tags']
    .flatMap((section) => getChildElements(configuration, section))
    .flatMap(listSelfAndDescendants)
    .map(({ attributes }) => attributes.id);

/**
 * Checks that the constraints in an XML resource file name resources that will exist. Pacemaker would reject the
 * whole file, but only once the cluster is running.
 * @param others - the CIBs or `<configuration>` elements that define the cluster's other resources
 * @throws InvalidInputError
 */
export function assertConstraintsResolve(text: string, file: string, others: readonly string[]): void {
  const root = parseUserConfiguration(text, file);
  const defined = new Set([root, ...others.map((xml) => parseUserConfiguration(xml, file))].flatMap(listDefinedIds));
  const locate = createLocator(text, file);
  const diagnostics = getChildElements(root, 'constraints')
    .flatMap(listSelfAndDescendants)
    .flatMap((element) =>
      listReferences(element)
        .filter((id) => !defined.has(id))
        .map((id) => ({
          place: locate(element.start),
          message: `this constraint refers to resource "${id}", which is not defined`,
        })),
    );
  if (diagnostics.length > 0) throw new InvalidInputError(diagnostics);
}
