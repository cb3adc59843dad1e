package trace

// Inside is what a student debugs with: the inside of a server after a step.
type Inside struct {
	Groups []Group  `json:",omitzero"`  // nil if they are the same as after the server's previous step
	Prints []string `json:",omitempty"` // what the code has printed in this step
}

// Group is the fields of one struct, or the contents of the disk.
type Group struct {
	Name   string
	Fields []Field
}

// Disk is the name of the group that shows the disk.
const Disk = "On the disk"

// Field is a name with its value.
type Field struct {
	Name, Value string
	Warning     string `json:",omitempty"` // such as "but in memory: 3"
}
