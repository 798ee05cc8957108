/** Option kinds for addresses, used only on the command line. */
import type { Endpoint } from '@jwp/protocol'
import type { OptionKind } from '@jwp/protocol/options'
import { parseBaseUrls } from './parse-base-urls.js'
import { parseEndpoint, parseEndpoints } from './parse-endpoint.js'

const typedOnly = { unit: undefined, complaint: () => undefined }

const shown = ({ hostname, port }: Endpoint): string => `${hostname}:${port}`

export const endpoint: OptionKind<Endpoint> = {
  ...typedOnly,
  placeholder: '<host:port>',
  read: parseEndpoint,
  show: shown,
}

/** A comma-separated list of `host:port` addresses. */
export const endpoints: OptionKind<readonly Endpoint[]> = {
  ...typedOnly,
  placeholder: '<host:port,...>',
  read: parseEndpoints,
  show: (list) => list.map(shown).join(','),
}

/** Like `endpoints`, but also accepts the spaces, line breaks and trailing commas of a list in a file. */
export const peerList: OptionKind<readonly Endpoint[]> = {
  ...endpoints,
  read: (typed) =>
    parseEndpoints(
      typed
        .split(/[\s,]+/)
        .filter(Boolean)
        .join(','),
    ),
}

/** A comma-separated list of HTTP base URLs. */
export const baseUrls: OptionKind<readonly string[]> = {
  ...typedOnly,
  placeholder: '<url,...>',
  read: parseBaseUrls,
  show: (urls) => urls.join(','),
}
