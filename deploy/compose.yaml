# A trial on one machine, without TLS: docker compose -f deploy/compose.yaml up
# Then: npx jwp client -rp 3781. For production, see docs/operate/deployment.md.
x-server: &server
  image: jwp
  # "on-failure" would not start a container after a reboot.
  restart: unless-stopped
  configs: [{ source: server, target: /etc/jwp/server.yaml }]
  depends_on:
    clock: { condition: service_healthy }
  # The image has no curl.
  healthcheck:
    test: [CMD, node, -e, "fetch('http://127.0.0.1:3781/healthz').then((r) => process.exit(r.ok ? 0 : 1))"]
    interval: 5s
    timeout: 5s
    start_period: 1m
  # One secret for the whole cluster. Set your own JWP_SECRET for anything but local use.
  environment:
    JWP_SECRET: ${JWP_SECRET:-for-this-machine-only}
    JWP_PARENT_SECRET: ${JWP_SECRET:-for-this-machine-only}
    # These variables are passed through from the host if they are set.
    JWP_HTTP_TOKEN:
    JWP_OPERATOR_TOKEN:

services:
  clock:
    image: jwp
    build:
      context: ..
      dockerfile: deploy/Dockerfile
    restart: unless-stopped
    command: [clock, -lp, '3779', --bind, 0.0.0.0, --data, /data]
    environment:
      JWP_SECRET: ${JWP_SECRET:-for-this-machine-only}
    healthcheck:
      test: [CMD, node, -e, "fetch('http://127.0.0.1:3779/healthz').then((r) => process.exit(r.ok ? 0 : 1))"]
      interval: 5s
      timeout: 5s
    volumes: ['clock:/data']

  alpha:
    <<: *server
    command: [server, --config, /etc/jwp/server.yaml, -lh, alpha]
    ports: ['127.0.0.1:3781:3781']
    volumes: ['alpha:/data']

  beta:
    <<: *server
    command: [server, --config, /etc/jwp/server.yaml, -lh, beta]
    ports: ['127.0.0.1:3782:3781']
    volumes: ['beta:/data']

  gamma:
    <<: *server
    command: [server, --config, /etc/jwp/server.yaml, -lh, gamma]
    ports: ['127.0.0.1:3783:3781']
    volumes: ['gamma:/data']

configs:
  server: { file: ./compose-server.yaml }

volumes:
  clock:
  alpha:
  beta:
  gamma:
