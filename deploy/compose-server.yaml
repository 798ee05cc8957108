# The configuration of the three servers in compose.yaml.
lp: 3781
peers: [alpha:3781, beta:3781, gamma:3781]
clock: clock:3779
data: /data
# A client outside could not follow a redirect to a name that only the containers know.
balance: false
