#!/bin/sh
set -e
case $1 in configure | abort-upgrade | abort-deconfigure | abort-remove) ;; *) exit 0 ;; esac
config=/etc/grapevine/grapevine.toml

systemd-sysusers grapevine.conf
# It is no conffile, because dpkg asks when both we and the administrator have changed one. Only the
# first installation creates it, so a deleted file stays deleted.
if [ "$1" = configure ] && [ -z "$2" ] && [ ! -e $config ] && [ ! -L $config ]; then
    # Not for the group: its members may read and publish, and with the keys they could do
    # everything. By renaming, so that a full disk leaves no partial file.
    install -m 0600 -o grapevine -g root /usr/share/grapevine/grapevine.toml $config.dpkg-tmp
    mv $config.dpkg-tmp $config
fi
# Only a warning, because a drop-in can give the daemon another user or group.
if [ -e $config ] && ! setpriv --reuid grapevine --regid grapevine --init-groups test -r $config
then
    echo "grapevine: the daemon's user cannot read its configuration." \
        "Run: chown grapevine $config && systemctl restart grapevine" >&2
fi
[ -e /var/lib/grapevine ] || install -d -m 0700 -o grapevine -g grapevine /var/lib/grapevine

# True at the first installation, and false once the administrator has disabled the unit.
if deb-systemd-helper --quiet was-enabled grapevine.service; then
    deb-systemd-helper enable grapevine.service >/dev/null
fi
units="grapevine.service grapevine-render.service grapevine-containers.service"
# shellcheck disable=SC2086  # A list of words.
deb-systemd-helper update-state $units >/dev/null

[ -d /run/systemd/system ] || exit 0
systemctl --system daemon-reload
# A daemon that runs is better than one that cannot start. Neither must stop apt.
if ! grapevine agent --check >/dev/null; then
    echo "grapevine: not restarted. Correct $config, then run: systemctl restart grapevine" >&2
    exit 0
fi
for unit in $units; do
    if systemctl --quiet is-enabled "$unit" || systemctl --quiet is-active "$unit"; then
        deb-systemd-invoke restart "$unit" || echo "$unit has failed: see journalctl -u $unit" >&2
    fi
done
if [ "$1" = configure ] && [ -z "$2" ]; then
    echo "Next: 'sudo grapevine init NAME --dns', or 'sudo grapevine join INVITATION --dns'."
fi
