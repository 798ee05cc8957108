/** Makes the library for browsers: one file, which servers serve as `/client.js`. Part of `npm run build`. */
import { build } from 'esbuild'
import { fileURLToPath } from 'node:url'

await build({
  absWorkingDir: fileURLToPath(new URL('.', import.meta.url)),
  entryPoints: ['dist/shell/index.js'],
  outfile: 'dist/client.js',
  bundle: true,
  minify: true,
  // This substitutes `dist/browser/platform.js` for the Node version, as configured in package.json.
  platform: 'browser',
  format: 'esm',
  target: 'es2023',
  legalComments: 'none',
  logLevel: 'warning',
})
