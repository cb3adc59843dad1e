# shellcheck shell=sh
# The marker files, in which the scripts record on each machine what they have done there. The markers let a second
# run finish an interrupted job, and tell an undo whether it could lose a write. A later release may have to read
# them, so keep their names and their lines as they are.
#
# Like everything in this folder, these functions run on a server's machine; see lib/ssh.sh.

# The job that is setting up server ID on this machine. The file is removed when the job is finished or undone.
#
#   unfinished ID join CLUSTER
#   unfinished ID restore ORIGIN INDEX SKIP    only on a restore's first machine; ORIGIN is the backup's cluster
UNFINISHED=/etc/raftkv/unfinished

# The restores that this machine has been part of. Every machine of a restore gets the line before the restored
# server can start, so a line means that CLUSTER may have accepted writes. Only restore --undo removes a line, and
# only that of an abandoned cluster.
#
#   restored ORIGIN SKIP CLUSTER    a backup of ORIGIN became CLUSTER, which skipped SKIP versions
RESTORES=/etc/raftkv/restores

# What the unfinished restores have done here. The file is removed when a job is finished or undone.
#
#   run ID ADDRESS…      a restore has begun on these machines, and creates server ID on the first
#   stopped CLUSTER      a server of this cluster has been retired since then, so an undo must bring it back
#   unused CHECKSUM      the checksum of the restored server's identity and log before its first start
#   abandoned CLUSTER    the restored server was retired with that checksum, so its cluster never accepted a write
WAY_BACK=/etc/raftkv/way-back

# The move that brought a server here, so that a repeated move can be told from a mistyped one.
#
#   moved from ADDRESS
MOVED=/etc/raftkv/moved

# A symbolic link to the directory of the server that was retired last, which is the only one that may go back.
# Its folder "settings" has a copy of /etc/raftkv, and thus of RESTORES, from that moment. The link is removed when
# a job finishes here, and before that server's ID runs here again, because the directory is then out of date.
RETIRED=/var/lib/raftkv-retired

# describe prints the markers' lines, the server's identity file, and three more kinds of line.
describe() {
	cat "$DATA/identity" "$UNFINISHED" "$RESTORES" "$WAY_BACK" "$MOVED" 2>/dev/null || true
	echo "retired $(identity server "$RETIRED")"
	if each_file basename -a | grep -qv '^\.'; then # a hidden file, such as .keep, is not a server's data
		echo "data present"
	fi
	if disk_is_missing; then
		echo "disk unmounted"
	fi
}

# mark_unfinished ID JOB
mark_unfinished() {
	echo "unfinished $*" >"$UNFINISHED"
}

# mark_moved OLD_ADDRESS
mark_moved() {
	echo "moved from $1" >"$MOVED"
}

# note LINE adds a line to WAY_BACK.
note() {
	echo "$*" >>"$WAY_BACK"
}

# record_restore ORIGIN SKIP CLUSTER
record_restore() {
	if ! grep -qsx "restored $*" "$RESTORES"; then
		echo "restored $*" >>"$RESTORES"
	fi
	sync "$RESTORES" /etc/raftkv
}

# forget_restores CLUSTER… removes the records of these abandoned clusters.
forget_restores() {
	[ -e "$RESTORES" ] || return 0
	for cluster; do
		sed -i "/ $cluster\$/d" "$RESTORES"
	done
}

# restored_since_retirement prints the clusters that restores have created since the last server was retired here.
restored_since_retirement() {
	[ -e "$RESTORES" ] || return 0
	while read -r record; do
		if ! grep -qsxF "$record" "$RETIRED/settings/restores"; then
			echo "${record##* }"
		fi
	done <"$RESTORES"
}

# forget_job ends an undone job. A server that was retired before the job can still go back.
forget_job() {
	rm -f "$UNFINISHED" "$WAY_BACK" "$BACKUP"
}

# finish_job ends a completed job. After that, the job cannot be resumed, and no retired server can go back.
finish_job() {
	rm -f "$RETIRED"
	forget_job
}
