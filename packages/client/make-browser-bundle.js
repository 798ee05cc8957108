/**
 * Makes the library for browsers, which servers serve as `/client.js`, and for React Native: one file each. Part of
 * `npm run build`.
 */
import { build } from 'esbuild'
import { fileURLToPath } from 'node:url'

const options = {
  absWorkingDir: fileURLToPath(new URL('.', import.meta.url)),
  entryPoints: ['dist/shell/index.js'],
  bundle: true,
  minify: true,
  // This substitutes `dist/browser/platform.js` for the Node version, as configured in package.json.
  platform: 'browser',
  target: 'es2023',
  legalComments: 'none',
  logLevel: 'warning',
}

await build({ ...options, outfile: 'dist/client.js', format: 'esm' })

// Hermes has neither `import.meta` nor this symbol, and React Native's Jest preset cannot load an ES module.
await build({
  ...options,
  outfile: 'dist/client-native.cjs',
  format: 'cjs',
  define: { 'import.meta.url': '""' },
  banner: {
    js: '"use strict";Symbol.asyncIterator||(Symbol.asyncIterator=Symbol.for("Symbol.asyncIterator"));',
  },
})
