# The configuration of the three servers in compose.yaml.
lp: 3781
peers: [alpha:3781, beta:3781, gamma:3781]
clock: clock:3779
data: /data
# compose.yaml publishes the ports on 127.0.0.1 only, but to a container even this machine's programs are remote.
anonymous: allow
registration: open
# A client outside could not follow a redirect to a name that only the containers know.
balance: false
