/** The environment for npm commands that reach the registry: with the CA certificates that `run.mjs` sets aside. */
export const registryEnvironment: NodeJS.ProcessEnv = {
  NODE_EXTRA_CA_CERTS: process.env.TEST_REGISTRY_CA_CERTS,
  ...process.env,
}
