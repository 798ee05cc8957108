# /etc/jwp/server.yaml. Check it as root with: (set -a; . /etc/jwp/server.env; jwp config check /etc/jwp/server.yaml)
# Secrets belong in /etc/jwp/server.env, which only root can read.
lp: 3781
# The only line that differs between the machines.
lh: alpha
peers: [alpha:3781, beta:3781, gamma:3781]
clock: alpha:3779
# The unit's StateDirectory.
data: /var/lib/jwp-server
