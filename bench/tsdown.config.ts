import { defineConfig } from 'tsdown';
import { pageImports } from '../tools/page-imports.ts';
import { scriptImports } from '../tools/script-imports.ts';

/** Builds record.ts for noop.mjs. It runs outside the project, so its dependencies are bundled. */
export default defineConfig({
  platform: 'node',
  dts: false,
  deps: { alwaysBundle: /^[^#]/, onlyBundle: false },
  plugins: [scriptImports, pageImports],
});
