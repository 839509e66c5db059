import { defineConfig } from 'tsdown';
import { pageImports } from '../tools/page-imports.ts';
import { scriptImports } from '../tools/script-imports.ts';

/** Builds record.ts for noop.mjs. */
export default defineConfig({ platform: 'node', dts: false, inlineOnly: false, plugins: [scriptImports, pageImports] });
