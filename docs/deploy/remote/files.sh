# shellcheck shell=sh
# Where a server's files are on its machine, and how to read them.

DATA=/var/lib/raftkv
PROGRAM=/usr/local/bin/raftkv
UNIT=/etc/systemd/system/raftkv.service
BACKUP=/var/lib/raftkv-backup.snap

# identity server|cluster DIRECTORY prints that ID from a data directory, or nothing if it holds no server.
identity() {
	sed -n "s/^$1 \([0-9a-f]*\).*/\1/p" "$2/identity" 2>/dev/null || true
}

# each_file COMMAND runs the command with the server's data files as its last arguments, if there are any.
each_file() {
	if [ -d "$DATA" ]; then
		find "$DATA/" -mindepth 1 -maxdepth 1 ! -name lost+found -exec "$@" {} +
	fi
}

has_files() {
	[ -n "$(each_file echo)" ]
}

# disk_is_missing succeeds if DATA is an empty mount point. The disk would later hide any files that we wrote there.
disk_is_missing() {
	findmnt --fstab "$DATA" >/dev/null && ! mountpoint -q "$DATA"
}

has_separate_disk() {
	[ -d "$DATA" ] && [ "$(file_system "$DATA/")" != "$(file_system /var/lib/)" ]
}

file_system() {
	stat --format %d "$1"
	findmnt --noheadings --output TARGET --target "$1"
}

# copy_files FROM TO [TEST…] copies the files that pass these tests of find, into or out of DATA.
# Within one file system it makes hard links, which need no room.
copy_files() {
	from=$1
	to=$2
	shift 2
	link=--link
	if has_separate_disk; then
		link=''
	fi
	find "$from/" -mindepth 1 -maxdepth 1 "$@" -exec cp --archive $link --target-directory "$to" {} +
}

# if_not_data DIRECTORY prints the directory, unless it is DATA or another name for DATA.
if_not_data() {
	# shellcheck disable=SC3013 # every sh on Linux has -ef, which also recognises a bind mount
	if [ "$1" -ef "$DATA" ] || [ "$(realpath -m "$1")" = "$(realpath -m "$DATA")" ]; then
		return
	fi
	echo "$1"
}

# certificate prints the installed server's certificate, without its private key.
certificate() {
	id=$(sed -n 's/^ID=//p' /etc/raftkv/raftkv.conf)
	sed '/BEGIN.*KEY/,/END/d' "/etc/raftkv/server-$id.pem"
}

# fail REASON
fail() {
	echo "$ADDRESS: $*" >&2
	exit 1
}
