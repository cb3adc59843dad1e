# shellcheck shell=sh
# Stops a machine's server, and sets its data and settings aside. The original files stay until their copy is on
# disk, so one directory always has all of them, wherever the script is interrupted.

INCOMPLETE=/var/lib/raftkv.incomplete-copy

retire() {
	check_room
	if [ -e "$UNIT" ]; then
		systemctl --quiet disable --now raftkv
	fi
	has_files || return 0
	copy_aside
	mark_retired
	empty_data_directory
	echo "$ADDRESS: moved the old data to $aside"
}

check_room() {
	rm -rf "$INCOMPLETE"
	has_separate_disk || return 0
	needed=$(each_file du -sk | awk '{ sum += $1 } END { printf "%.0f", sum }')
	free=$(df -Pk /var/lib/ | awk 'END { print $4 }')
	if [ "$needed" -gt "$free" ]; then
		fail "the old data needs $needed KiB in /var/lib, but only $free KiB are free; make room and try again"
	fi
}

# copy_aside copies the data and the settings to a new directory, and sets $aside to its name.
# We cannot simply rename DATA, because it may be a mount point.
copy_aside() {
	mkdir -m 700 "$INCOMPLETE"
	copy_files "$DATA" "$INCOMPLETE" ! -name lost+found
	if [ -e "$UNIT" ] && [ -d /etc/raftkv ]; then
		mkdir -p "$INCOMPLETE/settings"
		cp --archive /etc/raftkv/. "$UNIT" "$INCOMPLETE/settings"
	fi
	sync --file-system "$INCOMPLETE"
	aside=$(mktemp -d "/var/lib/raftkv.$(date +%s).XXX")
	mv --no-target-directory "$INCOMPLETE" "$aside"
}

# mark_retired makes $aside the directory that may go back, unless it holds an unused restored server or the remains
# of an interrupted run. In those two cases, the server that was retired earlier keeps its way back.
mark_retired() {
	server=$(identity server "$DATA")
	cluster=$(identity cluster "$DATA")
	if is_unused; then
		rm "$DATA/identity" # first, so that a cluster noted as abandoned can never start
		note "abandoned $cluster"
	elif [ -n "$server" ]; then
		if [ -e "$PROGRAM" ]; then
			ln --force "$PROGRAM" "$PROGRAM.retired"
		fi
		ln --symbolic --force --no-target-directory "$aside" "$RETIRED"
		if [ -e "$WAY_BACK" ]; then
			note "stopped $cluster"
		fi
		echo "$ADDRESS: stopped server $server of cluster $cluster"
	fi
	sync /var/lib/
}

empty_data_directory() {
	rm -f "$DATA/identity" # first, so that the remains of an interrupted run never pass for a complete directory
	each_file rm -r
}
