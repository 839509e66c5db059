import { readdirSync, readFileSync } from 'node:fs';
import ts from 'typescript';
import { expect, test } from 'vitest';

/** Every command module exports `command`. */
const isCommand = (file: string, name: string) => name === 'command' && file.startsWith('src/cli/commands/');

/** Both stacks have the same chapters. */
const isStackSpecific = (file: string) => file.startsWith('recipes/cman/');

/** Lists the names that a statement exports. A re-export counts only if it renames. */
function listExportedNames(statement: ts.Statement): string[] {
  if (ts.isExportDeclaration(statement)) {
    const list = statement.exportClause;
    if (!list || !ts.isNamedExports(list)) return [];
    return list.elements.filter(({ propertyName }) => propertyName).map(({ name }) => name.text);
  }
  const modifiers = ts.canHaveModifiers(statement) ? ts.getModifiers(statement) : undefined;
  if (!modifiers?.some(({ kind }) => kind === ts.SyntaxKind.ExportKeyword)) return [];
  if (ts.isVariableStatement(statement)) return statement.declarationList.declarations.flatMap(listVariables);
  const { name } = statement as ts.DeclarationStatement;
  return name ? [name.text] : [];
}

function listVariables({ name }: ts.VariableDeclaration | ts.BindingElement): string[] {
  if (ts.isIdentifier(name)) return [name.text];
  return name.elements.flatMap((element) => (ts.isBindingElement(element) ? listVariables(element) : []));
}

const withoutComments = { languageVersion: ts.ScriptTarget.Latest, jsDocParsingMode: ts.JSDocParsingMode.ParseNone };

/**
 * Maps each name exported by more than one file to those files.
 * @param sources - file contents by path
 */
function findDuplicateExports(sources: Record<string, string>): Record<string, string[]> {
  const files = new Map<string, string[]>();
  for (const [file, text] of Object.entries(sources)) {
    const { statements } = ts.createSourceFile(file, text, withoutComments);
    for (const name of new Set(statements.flatMap(listExportedNames))) {
      if (!isCommand(file, name) && !isStackSpecific(file)) files.set(name, [...(files.get(name) ?? []), file]);
    }
  }
  return Object.fromEntries([...files].filter(([, exporters]) => exporters.length > 1));
}

test.each([
  { scope: 'lab itself', inSimulator: false },
  { scope: 'the simulator', inSimulator: true },
])('no name is exported twice in $scope', ({ inSimulator }) => {
  const files = ['src', 'recipes']
    .flatMap((folder) => readdirSync(folder, { recursive: true, encoding: 'utf8' }).map((name) => `${folder}/${name}`))
    // The library exports some types again, with strings in place of their hints.
    .filter((file) => file !== 'src/index.ts')
    .filter((file) => file.endsWith('.ts') && file.startsWith('src/places/simulator/') === inSimulator);

  const duplicates = findDuplicateExports(Object.fromEntries(files.map((file) => [file, readFileSync(file, 'utf8')])));

  expect(duplicates).toEqual({});
});
