# shellcheck shell=sh
# Creates the restored server on a restore's first machine, and tells whether that server has ever run.

# restore_backup ID SKIP uses the program that install --check has copied.
restore_backup() {
	"$PROGRAM.new" snapshot restore "$BACKUP" --data "$DATA" --id "$1" --raft "$ADDRESS:9080" --skip-versions "$2"
	note "unused $(checksum)"
}

checksum() {
	cat "$DATA/identity" "$DATA"/log-* 2>/dev/null | sha256sum
}

# is_unused succeeds if DATA holds a restored server that has never run. A server logs its own vote before it accepts
# a write, so a log with its original checksum proves that it accepted none.
is_unused() {
	grep -qsx "unused $(checksum)" "$WAY_BACK"
}

# used_directory ID prints the directory of the restored server if that server may have run. An unused server never
# becomes RETIRED. If the server's data is lost, this prints nothing, but its cluster is then never noted as
# abandoned, so its line in RESTORES keeps the old servers from going back.
used_directory() {
	if [ "$(identity server "$RETIRED")" = "$1" ]; then
		echo "$RETIRED"
	elif [ "$(identity server "$DATA")" = "$1" ] && ! is_unused; then
		echo "$DATA"
	fi
}
