#!/bin/sh
# Copies the recipe and the packages to the boot partition of a freshly written card.
set -eu
card=$(dirname "$0")/card

fail() {
    echo "error: $1" >&2
    exit 1
}
[ $# -ge 2 ] || fail "usage: prepare-card.sh BOOT-PARTITION PACKAGE.deb..."
boot=$1
shift
[ -f "$boot/config.txt" ] || fail "$boot has no config.txt: name the card's mounted boot partition"
[ -f "$boot/user-data" ] || fail "$boot has no user-data: write an image that has cloud-init"
for deb; do
    case ${deb##*/} in grapevine_*_*.deb) [ ! -f "$deb" ] || continue ;; esac
    fail "$deb is no package of Grapevine: ./dev package arm64 makes one"
done

rm -rf "$boot/grapevine"
mkdir "$boot/grapevine"
cp -R "$card"/* "$@" "$boot/grapevine"
[ -e "$boot/user-data.original" ] || cp "$boot/user-data" "$boot/user-data.original"
mv "$boot/grapevine/user-data" "$boot/user-data"
echo "The card is ready; eject it. Its former user-data is in user-data.original."
