// Which test files make a suite, and which programs it needs. `quick` and `system` together are all tests.
import { accessSync, constants } from 'node:fs'
import { delimiter, resolve } from 'node:path'

const systemTests = '**/*.system.test.js'

export const suites = {
  /** `npm test`: needs only Node and git. */
  quick: { files: ['**/*.test.js', `!${systemTests}`], programs: {} },
  /** The few system tests that `.ci/run` includes: compatibility, the README and failovers. They need only Node. */
  smoke: {
    files: [
      'test/dist/released-data/released-data.system.test.js',
      'test/dist/released-data/operator-files.system.test.js',
      'test/dist/released/surface.system.test.js',
      'test/dist/docs/readme.system.test.js',
      'test/dist/scenarios/j2-j3-two-inner-servers-die.system.test.js',
      'test/dist/scenarios/j4-the-root-dies.system.test.js',
      'test/dist/scenarios/j5-second-first-and-root-die.system.test.js',
      'test/dist/scenarios/j8-the-clock-dies-and-returns.system.test.js',
      'test/dist/scenarios/mqtt-devices.system.test.js',
      'test/dist/scenarios/d1-all-die-at-once.system.test.js',
    ],
    programs: {},
  },
  /** `npm run test:system`. Each program is listed with its Debian package. */
  system: {
    files: [systemTests],
    programs: {
      [process.env.JWP_CHROMIUM ?? 'chromium']: 'chromium',
      bash: 'bash',
      curl: 'curl',
      etcd: 'etcd-server',
      etcdctl: 'etcd-client',
      'firefox-esr': 'firefox-esr',
      haproxy: 'haproxy',
      ip: 'iproute2',
      mandoc: 'mandoc',
      'mkfs.ext4': 'e2fsprogs',
      mosquitto: 'mosquitto',
      mosquitto_sub: 'mosquitto-clients',
      'musl-ldd': 'musl-tools',
      nginx: 'nginx-light libnginx-mod-stream',
      openssl: 'openssl',
      pgrep: 'procps',
      // It includes promtool.
      prometheus: 'prometheus',
      '/usr/lib/python3/dist-packages/paho/mqtt': 'python3-paho-mqtt',
      'redis-server': 'redis-server',
      script: 'bsdutils',
      ssh: 'openssh-client',
      sshd: 'openssh-server',
      sudo: 'sudo',
      'systemd-analyze': 'systemd',
      WebKitWebDriver: 'webkit2gtk-driver',
      Xvfb: 'xvfb',
    },
    /** The same for conda-forge. */
    condaPrograms: {
      'docker-compose': 'docker-compose',
      'kube-apiserver': 'kubernetes-server',
      kubectl: 'kubernetes-client',
    },
  },
}

function isInstalled(program) {
  // Debian keeps nginx outside the PATH of ordinary users.
  return [...(process.env.PATH ?? '').split(delimiter), '/usr/sbin'].some((folder) => {
    try {
      accessSync(resolve(folder, program), constants.X_OK)
      return true
    } catch {
      return false
    }
  })
}

/** An error message that names the install command; undefined if nothing is missing. */
export function missingPrograms({ programs, condaPrograms = {} }) {
  const advice = [
    [programs, 'On Debian or Ubuntu: sudo apt-get install'],
    [condaPrograms, 'Put DIR/bin on the PATH after: micromamba create -p DIR -c conda-forge'],
  ].flatMap(([list, command]) => {
    const missing = Object.entries(list).filter(([program]) => !isInstalled(program))
    if (missing.length === 0) return []
    const names = missing.map(([program]) => program).join(', ')
    return `this suite needs ${names}. ${command} ${missing.map(([, itsPackage]) => itsPackage).join(' ')}`
  })
  return advice.length === 0 ? undefined : advice.join('\n')
}
