# shellcheck shell=sh
# Brings back the server that was last retired on a machine. That is safe only if all of these hold:
#
#   1. The data directory is empty, so nothing newer is overwritten.
#   2. The server's ID has not run since. Otherwise the retired directory would lack votes and acknowledged entries.
#      The link RETIRED stands for this; see markers.sh.
#   3. No restored cluster that may have accepted writes has replaced the server's cluster since.
#
# The markers know only what the scripts have done on this machine. They cannot show that you have started the
# same ID by hand or on another machine, or that you have restored the cluster elsewhere.

undo_retire() {
	if has_files; then
		fail "$DATA/ is not empty, so no older data may go back"
	fi
	obstacle=$(obstacle_to_return '')
	if [ -n "$obstacle" ]; then
		fail "$obstacle"
	fi
	if disk_is_missing; then
		fail "the disk for $DATA/ is not mounted"
	fi
	put_settings_back
	put_data_back
	start_old_server
}

# obstacle_to_return UNUSED_CLUSTERS prints why condition 2 or 3 does not hold, or nothing if both do.
# The caller lists the restored clusters that it knows have never run.
obstacle_to_return() {
	if [ ! -e "$RETIRED/identity" ] || [ ! -d "$RETIRED/settings" ]; then
		echo "no retired server can safely go back; use docs/deploy/replace"
		return
	fi
	for cluster in $(restored_since_retirement); do
		if ! echo "$*" | grep -qw "$cluster"; then
			echo "a restored cluster has replaced the retired server's, and may have accepted writes"
			return
		fi
	done
}

# offer_undo prints the command that brings the retired server back, if it can go back.
offer_undo() {
	if [ -z "$(obstacle_to_return '')" ]; then
		echo "If server $(identity server "$RETIRED") is still needed, run: docs/deploy/retire --undo $ADDRESS"
	fi
}

put_settings_back() {
	settings=$RETIRED/settings
	cp --archive "$settings/raftkv.conf" "$settings/ca.crt" "$settings"/server-*.pem /etc/raftkv/
	cp --archive "$settings/raftkv.service" "$UNIT"
	ln --force "$PROGRAM.retired" "$PROGRAM"
}

# No server starts without its identity file, so that file goes back last.
put_data_back() {
	aside=$(realpath "$RETIRED")
	copy_files "$aside" "$DATA" ! -name settings ! -name identity
	sync --file-system "$DATA/"
	copy_files "$aside" "$DATA" -name identity
	sync --file-system "$DATA/"
	rm -r "$RETIRED" "$aside"
}

# start_old_server starts the server in DATA. An interrupted retire may have left a copy of it, which is about to
# become out of date and so must never go back.
start_old_server() {
	server=$(identity server "$DATA")
	if [ "$(identity server "$RETIRED")" = "$server" ]; then
		rm "$RETIRED"
	fi
	systemctl --quiet enable --now raftkv
	echo "$ADDRESS: started server $server of cluster $(identity cluster "$DATA") on its old data"
}
