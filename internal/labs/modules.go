package labs

// This file writes the go.mod and the go.sum of a lab.

import (
	"go/parser"
	"go/token"
	"path"
	"regexp"
	"slices"
	"strings"
)

var (
	// labModule matches the modules that a lab needs, and their packages.
	labModule = regexp.MustCompile(`^\W*(github\.com/anishathalye/porcupine|github\.com/stretchr/testify|go\.yaml\.in/yaml/v3)\b`)

	// anyModule matches a path that begins with a host name, in an import or on a line of go.mod or go.sum.
	anyModule = regexp.MustCompile(`^\W*[\w-]+\.`)

	// anyVersion matches the version of Go or of a module in go.mod.
	anyVersion = regexp.MustCompile(` v?\d+\.\d\S*`)
)

func namesOtherModule(text string) bool {
	return anyModule.MatchString(text) && !labModule.MatchString(text)
}

// dropUnusedModules removes the modules that only the rest of raftkv needs, because an editor warns of each.
func (m module) dropUnusedModules() {
	for _, name := range []string{"go.mod", "go.sum"} {
		lines := slices.Collect(strings.Lines(string(m[name])))
		m[name] = []byte(strings.Join(slices.DeleteFunc(lines, namesOtherModule), ""))
	}
}

// keepModules gives the new lab the student's go.mod and go.sum if a file of the student imports a module
// that labs do not have. Only that go.mod knows what the module needs in turn. It has the modules of the new
// lab, too, because all labs need the same.
func (c *carrier) keepModules() {
	if c.old["go.mod"] != nil && c.importsOtherModule() {
		c.out["go.mod"], c.out["go.sum"] = c.old["go.mod"], c.old["go.sum"]
		delete(c.old, "go.mod")
		c.notef("Your files import other modules, so your go.mod and go.sum were kept. To drop the modules that nothing uses, run go mod tidy.")
	}
	// Ignore the versions, because an older release may have handed out others.
	if withoutVersions(c.old["go.mod"]) == withoutVersions(c.out["go.mod"]) {
		delete(c.old, "go.mod")
	}
	delete(c.old, "go.sum")
}

func withoutVersions(goMod []byte) string {
	return anyVersion.ReplaceAllString(string(unixLines(goMod)), "")
}

func (c *carrier) importsOtherModule() bool {
	for name, text := range c.old {
		if path.Ext(name) != ".go" || isReleased(name, text) {
			continue
		}
		file, _ := parser.ParseFile(token.NewFileSet(), name, text, parser.ImportsOnly) // sortFiles reports a syntax error
		for _, spec := range file.Imports {
			if namesOtherModule(spec.Path.Value) {
				return true
			}
		}
	}
	return false
}
