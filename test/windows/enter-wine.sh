#!/bin/sh
# Usage: enter-wine.sh ROOT DISK PROGRAM [ARGUMENT…]
# Runs a program for Windows with the Wine in ROOT. The folder DISK appears as C:\Test, and is the current folder.
# wine.ts starts this script in new name spaces, so the mounts and the network end with it.
set -eu
root=$1
disk=$2
shift 2

ip link set lo up
mount -t proc proc "$root/proc"
# Wine's server has its socket in /tmp, so runs that share ROOT still have a server each.
mount -t tmpfs tmpfs "$root/tmp"
mount --rbind /dev "$root/dev"
mkdir -p "$root/wine/prefix/drive_c/Test"
mount --bind "$disk" "$root/wine/prefix/drive_c/Test"

code=0
unshare --root="$root" --wd=/wine/prefix/drive_c/Test /usr/lib/wine/wine64 "$@" || code=$?
# A new Wine writes its registry when its server ends.
if [ "$1" = wineboot ]; then chroot "$root" "$WINESERVER" --wait; fi
exit $code
