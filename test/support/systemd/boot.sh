#!/bin/sh
# Runs systemd as process 1 of a container, until standard input closes. It knows only the units in FOLDER/units, has
# FOLDER/jwp as /etc/jwp and FOLDER as /run/test, and cannot reach the machine's network, devices or kernel settings.
# Run it under `unshare --mount`. Arguments: FOLDER, the checkout, and the folder in which Node is installed.
# With a host name as the fourth argument, the container is a freshly installed machine instead: it has the caller's
# network, FOLDER/hosts, and a writable /etc without JWP's files.
set -eu
folder=$1 checkout=$2 node=$3 name=${4:-}

if [ $$ != 1 ]; then
  # In the machine's own mount namespace, the following would hide its /run.
  [ "$(readlink /proc/self/ns/mnt)" != "$(readlink "/proc/$PPID/ns/mnt")" ]
  mount -n -t tmpfs -o mode=755 none /run
  mkdir /run/cgroup
  mount -n -t cgroup2 none /run/cgroup
  # systemd manages the control group in which it starts, so it gets an empty one below ours.
  group=/run/cgroup$(sed -n 's/^0:://p' /proc/self/cgroup)/jwp-test-$$
  mkdir "$group"
  sh -c 'echo $$ >"$0/cgroup.procs"; exec "$@"' "$group" \
    unshare --pid --kill-child --mount-proc $([ -n "$name" ] || echo --net) --uts --ipc --cgroup sh "$0" "$@" &
  echo "container $!"
  read -r _ || true
  kill -KILL $! || true
  until grep -q 'populated 0' "$group/cgroup.events"; do sleep 0.1; done
  exec find "$group" -depth -type d -delete
fi

umount -n /run/cgroup
mount -n --bind -o ro /proc/sys /proc/sys
mount -n -t sysfs -o ro none /sys
mount -n -t cgroup2 none /sys/fs/cgroup

# The units hide /tmp and the home folders, where the checkout and Node may be.
mkdir -p /run/test /run/checkout /run/node /run/dev /run/empty /run/etc /run/work
mount -n --bind "$folder" /run/test
mount -n --bind -o ro "$checkout" /run/checkout
mount -n --bind -o ro "$node" /run/node

mount -n -t tmpfs -o mode=755 none /run/dev
for device in null zero full random urandom tty; do cp -a "/dev/$device" /run/dev; done
ln -s pts/ptmx /run/dev/ptmx
mount -n --move /run/dev /dev

if [ -z "$name" ]; then
  echo '127.0.0.1 localhost alpha' >/run/etc/hosts
  { cat /etc/group && echo 'jwp:x:64000:'; } >/run/etc/group
  mkdir /run/etc/jwp
  mount -n -t overlay -o lowerdir=/run/etc:/etc etc /etc
  mount -n --bind /run/test/jwp /etc/jwp
  units=/run/test/units
else
  echo "$name" >/run/etc/hostname
  # Debian gives a machine's own name a loopback address.
  { echo "127.0.1.1 $name" && grep -vw "$name\$" /run/test/hosts; } >/run/etc/hosts
  mount -n -t overlay -o lowerdir=/etc,upperdir=/run/etc,workdir=/run/work etc /etc
  mount -n -t tmpfs -o mode=755 none /etc/systemd/system
  units=/etc/systemd/system:/run/test/units
fi
for path in /tmp /var /usr/local/bin; do mount -n -t tmpfs -o mode=755 none "$path"; done
chmod 1777 /tmp
mkdir /var/lib /var/log /var/tmp
ln -s /run/checkout/packages/cli/bin/jwp.js /usr/local/bin/jwp
ln -s /run/node/bin/node /usr/local/bin/node

cd /
exec env -i container=jwp-test SYSTEMD_UNIT_PATH=$units SYSTEMD_GENERATOR_PATH=/run/empty \
  SYSTEMD_ENVIRONMENT_GENERATOR_PATH=/run/empty /lib/systemd/systemd --unit=multi-user.target --log-target=null
