# Packs the files that formats.py has prepared. The scriptlets do what the scripts in packaging/debian do.

# The files are final. rpm would strip them with this machine's tools, and rewrite the first lines of scripts.
%global __os_install_post %{nil}
%global debug_package %{nil}
%global _build_id_links none
%global _build_name_fmt %%{NAME}-%%{VERSION}-%%{RELEASE}.%%{ARCH}.rpm
# Older releases of rpm cannot read zstd.
%global _binary_payload w6.xzdio
%global _binary_filedigest_algorithm 8
%global _buildhost redoubt
%global use_source_date_epoch_as_buildtime 1
%global clamp_mtime_to_source_date_epoch 1

Name: redoubt
Version: %{redoubt_version}
Release: %{redoubt_build}
Summary: Replicated secret server with the AWS Secrets Manager API
License: See /usr/share/doc/redoubt/copyright
# The bundled libraries are private. Other packages must not take them for the system's.
AutoReqProv: no
Requires: systemd

%description
Redoubt stores secrets and replicates them between regions. The AWS CLI, the
AWS SDKs, Terraform and External Secrets work with it unchanged.

The package contains all libraries that the program needs. It starts nothing.
"redoubt init" creates a region and starts its first node.

%install
mkdir -p "%{buildroot}"
cp -a "%{redoubt_files}/." "%{buildroot}"

%post
systemd-sysusers redoubt.conf || exit
if [ "$1" -eq 1 ] && [ ! -e /etc/redoubt/redoubt.conf ]; then
    echo "redoubt: nothing runs yet. 'redoubt init' creates a region; see /usr/share/doc/redoubt/docs/install.md."
fi

# This runs after the files of the former version are gone.
%posttrans
[ -d /run/systemd/system ] || exit 0
systemctl daemon-reload
systemctl try-restart redoubt-agent.service
if systemctl --quiet is-active redoubt.service; then
    # Status 3 means that the node goes on with the former program. The script has said why.
    /usr/libexec/redoubt/restart || [ $? -eq 3 ]
fi

%preun
[ "$1" -eq 0 ] || exit 0
systemctl --quiet disable redoubt.service redoubt-agent.service redoubt-agent.socket
if [ -d /run/systemd/system ]; then
    systemctl stop redoubt.service redoubt-agent.socket redoubt-agent.service
fi

# Nobody can create keys or secrets again, so the package never deletes them. The user stays because it owns them.
%postun
[ "$1" -eq 0 ] || exit 0
if [ -d /run/systemd/system ]; then
    systemctl daemon-reload
fi
for folder in /etc/redoubt /var/lib/redoubt /var/lib/redoubt-machine; do
    if [ -d "$folder" ] && ! rmdir "$folder" 2>/dev/null; then
        echo "redoubt: $folder is kept. Delete it yourself when you no longer need its keys and data."
    fi
done

%files
%defattr(-,root,root,-)
/usr/bin/redoubt
/usr/lib/redoubt
/usr/lib/systemd/system/*
/usr/lib/sysusers.d/*
/usr/libexec/redoubt
/usr/share/redoubt
/usr/share/doc/redoubt
/usr/share/man/man*/*
/usr/share/bash-completion/completions/*
/usr/share/fish/vendor_completions.d/*
/usr/share/zsh/site-functions/*
