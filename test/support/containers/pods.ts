/** Does the work of the kubelet and of DNS for the StatefulSets in an API server. Each pod is a host of a `Site`. */
import { chownSync, mkdirSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { eventually } from '@jwp/transport'
import type { Host } from '../reference/host.js'
import type { Site } from '../reference/site.js'
import { startContainer, volumeOf } from './container.js'

interface Probe {
  readonly httpGet?: { readonly path: string; readonly port: number; readonly scheme: string }
  readonly exec?: { readonly command: readonly string[] }
}

interface ContainerSpec {
  readonly name: string
  readonly command?: readonly string[]
  readonly args?: readonly string[]
  readonly env?: readonly {
    readonly name: string
    readonly value?: string
    readonly valueFrom?: { fieldRef?: { fieldPath: string }; secretKeyRef?: { name: string; key: string } }
  }[]
  readonly volumeMounts: readonly { name: string; mountPath: string; readOnly?: boolean }[]
  readonly resources: { readonly limits: { readonly memory: string } }
  readonly readinessProbe?: Probe
  readonly livenessProbe?: Probe
}

export interface StatefulSet {
  readonly metadata: { readonly name: string; readonly namespace: string }
  readonly spec: {
    readonly replicas: number
    readonly serviceName: string
    readonly minReadySeconds?: number
    readonly volumeClaimTemplates: readonly { spec: { resources: { requests: { storage: string } } } }[]
    readonly template: {
      readonly metadata: { readonly labels: object }
      readonly spec: {
        readonly initContainers?: readonly ContainerSpec[]
        readonly containers: readonly ContainerSpec[]
        readonly volumes: readonly {
          name: string
          secret?: { secretName: string; defaultMode: number }
          configMap?: { name: string; defaultMode: number }
        }[]
      }
    }
  }
}

type Stored = StatefulSet & { readonly kind: string; readonly data: Readonly<Record<string, string>> }

export class Pods {
  #objects: readonly Stored[] = []
  /** What DNS answers: an address for each line of names. */
  readonly #records = new Map<string, string>()
  readonly #hostsFile: string

  constructor(
    private readonly site: Site,
    private readonly namespace: string,
  ) {
    this.#hostsFile = join(site.folder, 'dns')
    this.#publish('localhost', '127.0.0.1')
  }

  /** Reads the API server's objects, for pods that start from now on. */
  async refresh(): Promise<void> {
    const list = await this.site.client.shell(
      `kubectl -n ${this.namespace} get statefulsets,secrets,configmaps -o json`,
    )
    this.#objects = (JSON.parse(list) as { items: Stored[] }).items
  }

  get sets(): StatefulSet[] {
    return this.#objects.filter(({ kind }) => kind === 'StatefulSet')
  }

  namesOf({ metadata, spec }: StatefulSet): string[] {
    return Array.from({ length: spec.replicas }, (_, k) => `${metadata.name}-${k}`)
  }

  addressOf(pod: string): string {
    return this.site.network.addressOf(this.site.host(pod))
  }

  /** Starts every pod, and waits until all are ready. */
  async startAll(): Promise<void> {
    await this.refresh()
    const names = this.sets.flatMap((set) => this.namesOf(set))
    for (const pod of names) {
      if (!this.site.hosts.has(pod)) await this.site.addClientHost(pod)
      this.announce(pod)
    }
    await Promise.all(names.map((pod) => this.start(pod)))
  }

  /** Makes DNS answer with the pod's current address. */
  announce(pod: string): void {
    const { serviceName } = this.#setOf(pod).spec
    // The released manifest names its only clock by the Service.
    const alias = serviceName === 'jwp-clock' ? ' jwp-clock' : ''
    this.#publish(`${pod}.${serviceName}.${this.namespace}.svc${alias}`, this.addressOf(pod))
  }

  /** Resolves when the pod is ready. */
  async start(pod: string): Promise<void> {
    const { initContainers = [], containers } = this.#setOf(pod).spec.template.spec
    this.#writeVolumes(pod)
    for (const container of initContainers) await this.#run(pod, container).output()
    await Promise.all(
      containers.map(async (container) => {
        const program = this.#run(pod, container)
        const isReady = async (): Promise<boolean> =>
          program.isGone || this.passes(pod, container, container.readinessProbe!)
        await eventually(`${pod} is ready`, isReady, undefined, 1_000)
        if (program.isGone) throw new Error(`${program.name} has exited: ${program.printed}`)
      }),
    )
  }

  /** Deletes a pod. It gets a new address, which DNS does not know until `announce`. */
  async delete(pod: string, { withClaim = false } = {}): Promise<void> {
    const host = this.site.host(pod)
    await Promise.all([...host.programs.values()].map((program) => program.leave(15_000)))
    await this.site.network.changeAddress(host)
    for (const name of ['tmp', ...(withClaim ? ['data'] : [])])
      rmSync(volumeOf(host, name), { recursive: true })
  }

  passes(pod: string, container: ContainerSpec, { httpGet, exec }: Probe): Promise<boolean> {
    const url =
      httpGet && `${httpGet.scheme.toLowerCase()}://${this.addressOf(pod)}:${httpGet.port}${httpGet.path}`
    const probe =
      url === undefined
        ? this.#run(pod, { ...container, name: 'probe', command: exec!.command, args: [] }).output()
        : this.site.host(pod).run(['curl', '--insecure', '--fail', '--silent', '--max-time', '2', url])
    return probe.then(
      () => true,
      () => false,
    )
  }

  #run(
    pod: string,
    { name, command = ['jwp'], args = [], env = [], volumeMounts }: ContainerSpec,
  ): ReturnType<Host['start']> {
    const host = this.site.host(pod)
    const fields: Record<string, string> = { 'metadata.name': pod, 'metadata.namespace': this.namespace }
    const environment: Record<string, string> = { HOSTNAME: pod }
    for (const { name, value = '', valueFrom: { fieldRef, secretKeyRef } = {} } of env)
      environment[name] = secretKeyRef
        ? this.#filesOf('Secret', secretKeyRef.name)[secretKeyRef.key]!.toString()
        : (fields[fieldRef?.fieldPath ?? ''] ?? value)
    const expanded = [...command, ...args].map((word) =>
      word.replace(/\$\((\w+)\)/g, (whole, variable: string) => environment[variable] ?? whole),
    )
    const mounts = volumeMounts.map(
      (each) => `${volumeOf(host, each.name)}:${each.mountPath}:${each.readOnly ? 'ro' : 'rw'}`,
    )
    return startContainer(host, {
      name,
      command: expanded,
      environment,
      mounts: [`${this.#hostsFile}:/etc/hosts:ro`, ...mounts],
    })
  }

  /** The files belong to root and to `fsGroup`. */
  #writeVolumes(pod: string): void {
    for (const { name, secret, configMap } of this.#setOf(pod).spec.template.spec.volumes) {
      const folder = volumeOf(this.site.host(pod), name)
      if (!secret && !configMap) continue
      rmSync(folder, { recursive: true })
      mkdirSync(folder)
      const files = secret
        ? this.#filesOf('Secret', secret.secretName)
        : this.#filesOf('ConfigMap', configMap!.name)
      for (const [file, content] of Object.entries(files)) {
        writeFileSync(join(folder, file), content, { mode: (secret ?? configMap)!.defaultMode })
        chownSync(join(folder, file), 0, 1_000)
      }
    }
  }

  #filesOf(kind: string, name: string): Record<string, Buffer> {
    const { data } = this.#objects.find((each) => each.kind === kind && each.metadata.name === name)!
    const encoding = kind === 'Secret' ? 'base64' : 'utf8'
    return Object.fromEntries(Object.entries(data).map(([file, text]) => [file, Buffer.from(text, encoding)]))
  }

  #setOf(pod: string): StatefulSet {
    return this.sets.find((set) => this.namesOf(set).includes(pod))!
  }

  #publish(names: string, address: string): void {
    this.#records.set(names, address)
    const text = [...this.#records].map(([each, at]) => `${at.padEnd(15)} ${each}\n`).join('')
    // In place and never shorter, because the containers have mounted the file and may be reading it.
    writeFileSync(this.#hostsFile, text, { flag: this.#records.size === 1 ? 'w' : 'r+' })
  }
}
