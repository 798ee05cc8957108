#!/bin/sh
# Sets up the namespaces of one host, and holds them until standard input closes. Arguments: its name and its folder.
# Nothing else refers to the namespaces, so they vanish with their processes, even if the deployment is killed.
set -eu
name=$1 folder=$2
# In the machine's own mount namespace, the following would hide its /etc.
[ "$(readlink /proc/self/ns/mnt)" != "$(readlink "/proc/$PPID/ns/mnt")" ]

echo "$name" >/proc/sys/kernel/hostname
ip link set lo up
mount -n -t overlay -o "lowerdir=$folder/etc:/etc" etc /etc
for path in /run /var/lib /var/log; do mount -n -t tmpfs none "$path"; done

# The disk is an image on a second file system. Freezing that one stops the block device, as a storage outage does:
# writes still reach the page cache, and fsync waits.
if [ -f "$folder/storage.img" ]; then
  mkdir /run/storage
  mount -n -o loop "$folder/storage.img" /run/storage
  trap 'fsfreeze --unfreeze /run/storage 2>/dev/null' EXIT
  trap exit HUP INT TERM
  if [ ! -f /run/storage/disk.img ]; then
    truncate --size 2G /run/storage/disk.img
    mkfs.ext4 -q -J size=16 -E lazy_journal_init /run/storage/disk.img
  fi
  mount -n -o loop,noinit_itable /run/storage/disk.img /var/lib
fi

echo ready
read -r _ || true
