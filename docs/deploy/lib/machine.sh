# shellcheck shell=sh
# Finds out which server a machine holds, and what the scripts have recorded there.

# look_at ADDRESS reads what a machine holds, and fails if it cannot be reached. It sets $its_cluster and $its_server,
# which are empty if the data directory holds no server. Use `seen` for the markers that remote/markers.sh explains.
look_at() {
	description=$(on "$1" describe) || return 1
	its_cluster=$(seen cluster | cut -d ' ' -f 1)
	its_server=$(seen server)
}

# seen WORDS prints the rest of each line that begins with these words, for the machine that we looked at last.
seen() {
	printf '%s\n' "$description" | sed -n "s/^$1 //p"
}

# unfinished JOB prints the ID that an earlier run of this job has chosen for that machine. JOB is a regular expression.
unfinished() {
	seen unfinished | sed -n "s/^\([0-9]*\) $1\$/\1/p"
}
