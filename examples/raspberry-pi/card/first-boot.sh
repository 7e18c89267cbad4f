#!/bin/sh
# cloud-init runs this once on each Pi. It needs no internet.
set -eu
cd "$(dirname "$0")"

name=pi-$(sha256sum /etc/machine-id | cut -c1-6)
echo "$name" >/etc/hostname
echo "127.0.1.1 $name" >>/etc/hosts
hostname "$name"

install -D -m 0644 multicast.conf /etc/systemd/system/grapevine.service.d/multicast.conf
dpkg --install grapevine_*_"$(dpkg --print-architecture)".deb
install -D -m 0644 -t /usr/local/lib/grapevine-table table.py table.html
install -m 0644 grapevine-table.service /etc/systemd/system
systemctl enable --now --no-block grapevine-table
# Plugs will be pulled.
sync
