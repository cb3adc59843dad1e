package disk

import "golang.org/x/sys/windows"

// Free returns how many bytes this user can still write to the disk of dir. ok is false if the system
// does not report the free space.
func Free(dir string) (free uint64, ok bool) {
	name, err := windows.UTF16PtrFromString(dir + `\`) // the name of a network share must end in a backslash
	if err != nil || windows.GetDiskFreeSpaceEx(name, &free, nil, nil) != nil {
		return 0, false
	}
	return free, true
}
