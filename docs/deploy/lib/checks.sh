# shellcheck shell=sh
# Checks that a new server could run on a machine. These checks stop nothing, and refuse only a job that cannot succeed.

# check_machine ADDRESS PEERS also looks at the machine (see look_at) and reads its unit (see read_unit).
check_machine() {
	look_at "$1"
	if [ "$(seen disk)" = unmounted ]; then
		refuse "the disk that /etc/fstab lists for /var/lib/raftkv is not mounted on $1."
	fi
	docs/deploy/install --check "$1"
	read_unit "$1"
	case $1 in
	localhost | 127.*) return 0 ;; # a deliberately local cluster
	esac
	if listens_on_address; then
		check_own_address "$1"
	fi
	unresolved=$(on "$1" "first_unresolved $2")
	[ -z "$unresolved" ] || refuse "$1 cannot resolve $unresolved. Use addresses at which the machines can reach each other."
}

# read_unit ADDRESS sets $exec_start to the command that will start a new server there. It comes from the unit that
# install copies, unless a drop-in file on the machine overrides it. If the command names a data directory other than
# /var/lib/raftkv, read_unit sets $other_directory to that.
read_unit() {
	unit=$(cat docs/deploy/raftkv.service)
	drop_ins=$(on "$1" 'grep -hs "" /etc/systemd/system/raftkv.service.d/*.conf || true')
	exec_start=$(printf '%s\n' "$unit" "$drop_ins" | join_continued_lines | grep '^ *ExecStart *=' | tail -n 1)
	directory=$(flag_value --data)
	other_directory=''
	if printf '%s\n' "$unit" "$drop_ins" | join_continued_lines | grep -Eq '/var/lib/raftkv/?:/'; then
		return 0 # the server sees /var/lib/raftkv under another name, as with BindPaths
	fi
	case $directory in
	*'$'* | *%*) ;; # only systemd knows what this expands to
	/*) other_directory=$(on "$1" "if_not_data '$directory'") ;;
	esac
}

join_continued_lines() {
	awk '/^[ \t]*[#;]/ { next }
		sub(/\\$/, " ") { printf "%s", $0; next }
		{ print }'
}

# flag_value FLAG prints the flag's value in $exec_start, without quotes.
flag_value() {
	printf '%s\n' "$exec_start" | tr -d "\"'" | sed -En "s/.*$1[=[:space:]]+([^[:space:]]*).*/\1/p"
}

# listens_on_address succeeds if the server binds the address that install gives it. Behind NAT it binds another one.
listens_on_address() {
	echo "$(flag_value --raft) $(flag_value --http)" | grep -qF "\${ADDRESS}"
}

# check_own_address ADDRESS checks that a server can listen on the address, and that other machines could reach it there.
check_own_address() {
	ip=$(on "$1" own_ip)
	case $ip in
	'' | 127.* | ::1) refuse "$1 resolves its own name to ${ip:-nothing}, which the others cannot reach. Use its IP address." ;;
	esac
	missing=$(on "$1" "missing_interface $ip")
	if [ -n "$missing" ]; then
		refuse "$1 has no interface with $ip. Use addresses at which the machines can reach each other," \
			"or see \"Supported set-up\" in docs/deploy/README.md if it is behind NAT."
	fi
}

# check_other_directory ADDRESS server|cluster ID refuses if $other_directory holds data, except that of the server or
# cluster that we are setting up. retire does not empty that directory, so the new server could not start.
check_other_directory() {
	case $other_directory in
	'') return 0 ;;
	/var/lib/raftkv/*) return 0 ;; # retire sets a subfolder aside with everything else
	esac
	owner=$(on "$1" "identity $2 '$other_directory'")
	if [ -n "$owner" ] && [ "$owner" != "$3" ]; then
		refuse "the unit for $1 keeps its data in $other_directory, which holds $2 $owner, but the scripts can only" \
			"set aside /var/lib/raftkv. See \"Supported set-up\" in docs/deploy/README.md."
	fi
}
