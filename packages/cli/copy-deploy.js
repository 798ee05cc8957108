/** Copies the deployment files into the package, for `jwp init`. Part of `npm run build`. */
import { cpSync } from 'node:fs'

for (const folder of ['init', 'proxy', 'systemd'])
  cpSync(
    new URL(`../../deploy/${folder}`, import.meta.url),
    new URL(`dist/deploy/${folder}`, import.meta.url),
    {
      recursive: true,
    },
  )
