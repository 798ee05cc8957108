# /etc/jwp/clock.yaml. Check it with: jwp config check clock /etc/jwp/clock.yaml
lp: 3779
# The unit's StateDirectory. A replicated clock has "peers" instead.
data: /var/lib/jwp-clock
