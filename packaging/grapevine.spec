# package.py defines the macros that begin with `grapevine_`.
Name: grapevine
Version: %{grapevine_version}
Release: 1
Summary: Gossip daemon for membership, events and service discovery
License: Apache-2.0
# Otherwise the interpreters of the examples would be required.
AutoReqProv: no
Requires: libc.so.6(GLIBC_%{grapevine_glibc})(64bit), libgcc_s.so.1()(64bit)
Requires: libssl.so.3()(64bit), libcrypto.so.3()(64bit)
Requires(post): coreutils, /usr/sbin/useradd

# The files are final, and the same files give the same package.
%global __os_install_post %{nil}
%global _build_id_links none
%global _buildhost localhost
%global use_source_date_epoch_as_buildtime 1
%global clamp_mtime_to_source_date_epoch 1

%description
Grapevine shows programs which machines and services of a group are alive,
and carries events and small shared state between them. One daemon runs on
each machine; there is no central server.

%install
cp -a "%{grapevine_tree}" "%{buildroot}/usr"

%post
if [ "$1" = 1 ]; then
    /usr/share/grapevine/setup.sh
elif [ -d /run/systemd/system ]; then
    systemctl daemon-reload
    # A daemon that runs is better than one that cannot start.
    if grapevine agent --check >/dev/null; then
        systemctl try-restart grapevine grapevine-render grapevine-containers
    else
        echo "grapevine: correct the configuration, then run: systemctl restart grapevine" >&2
    fi
fi

%preun
if [ "$1" = 0 ] && command -v systemctl >/dev/null; then
    units="grapevine-containers grapevine-render grapevine"
    [ ! -d /run/systemd/system ] || systemctl stop $units
    systemctl disable $units
fi

%postun
[ ! -d /run/systemd/system ] || systemctl daemon-reload

%files
%defattr(-,root,root)
/usr/bin/grapevine
/usr/lib/systemd/system/*
/usr/lib/sysusers.d/*
/usr/share/bash-completion/completions/*
/usr/share/doc/grapevine
/usr/share/fish/vendor_completions.d/*
/usr/share/grapevine
/usr/share/man/man1/*
/usr/share/zsh/site-functions/*
