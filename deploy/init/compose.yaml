# One host of a cluster. The installer copies this file to /etc/jwp, and sets its variables in .env there.
name: jwp

x-container: &container
  image: ${IMAGE}
  # The programs use the host's name and ports, and see their clients' addresses.
  network_mode: host
  # "on-failure" would not start a container after a reboot.
  restart: unless-stopped
  user: '1000:1000'
  read_only: true
  tmpfs: [/tmp]
  cap_drop: [ALL]
  security_opt: ['no-new-privileges:true']
  ulimits: { nofile: 65536 }
  logging: { driver: local }

services:
  # Waits until an empty member may start, and writes the file that etcd reads.
  etcd-prepare:
    <<: *container
    restart: on-failure
    command: [etcd, prepare, /etc/jwp/etcd.yaml]
    group_add: ['${ETCD_GROUP}']
    volumes: ['/etc/jwp:/etc/jwp:ro', 'etcd:/data']

  # Exits, and is restarted, until that file exists. Waiting for it here would block the installer of the first host.
  etcd:
    <<: *container
    image: quay.io/coreos/etcd:v3.5.21
    command: [etcd, --config-file, /data/member/etcd.yaml]
    depends_on: [etcd-prepare]
    group_add: ['${ETCD_GROUP}']
    volumes: ['/etc/jwp:/etc/jwp:ro', 'etcd:/data']

  clock:
    <<: *container
    command: [clock, --config, /etc/jwp/clock.yaml]
    group_add: ['${JWP_GROUP}', '${ETCD_GROUP}']
    volumes: ['/etc/jwp:/etc/jwp:ro', 'clock:/data']

  server:
    <<: *container
    command: [server, --config, /etc/jwp/server.yaml]
    group_add: ['${JWP_GROUP}']
    volumes: ['/etc/jwp:/etc/jwp:ro', 'server:/data']

volumes:
  etcd:
  clock:
  server:
