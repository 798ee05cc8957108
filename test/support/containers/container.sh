#!/bin/sh
# Runs a command as a container would: as user 1000, in a read-only root with the machine's programs and JWP's image's
# `jwp`. Run it under `unshare --mount`. Arguments: an empty folder, the checkout, Node's folder, further group ids,
# any number of SOURCE:TARGET:ro|rw, `--`, and the command.
set -eu
root=$1 checkout=$2 node=$3 groups=$4
shift 4
[ "$(readlink /proc/self/ns/mnt)" != "$(readlink "/proc/$PPID/ns/mnt")" ]

mount -n -t tmpfs -o mode=755 none "$root"
bind() {
  if [ -d "$1" ]; then mkdir -p "$root$2"; else install -D /dev/null "$root$2"; fi
  mount -n --bind -o "$3" "$1" "$root$2"
}
for path in /bin /lib /lib64 /sbin /usr /dev /proc; do [ ! -e $path ] || bind $path $path ro; done
bind "$checkout" /app ro
bind "$node" /node ro
mkdir "$root/etc" "$root/image"
echo 'hosts: files' >"$root/etc/nsswitch.conf"
ln -s /app/packages/cli/bin/jwp.js "$root/image/jwp"
while [ "$1" != -- ]; do
  rest=${1#*:}
  bind "${1%%:*}" "${rest%:*}" "${rest#*:}"
  shift
done
shift
mount -n -o remount,ro "$root"
exec chroot "$root" setpriv --reuid=1000 --regid=1000 --groups="$groups" --no-new-privs --pdeathsig=KILL \
  env PATH=/image:/node/bin:/usr/bin:/bin JWP_RUNTIME_DIR=/tmp/jwp "$@"
