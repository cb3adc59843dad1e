package grade

import (
	"bytes"
	"crypto/sha256"
	_ "embed"
	"fmt"
	"html/template"
	"os"
	"path/filepath"
	"regexp"
	"strings"

	"raftkv/internal/labs"
	"raftkv/internal/labs/judge"
	"raftkv/internal/userfile"
)

//go:embed report.html
var reportHTML string

var report = template.Must(template.New("").Funcs(template.FuncMap{
	"words": words,
	"sign": func(r labs.Result) string {
		return map[labs.Status]string{labs.OK: "✓", labs.Fail: "✗", judge.Open: "?"}[r.Status]
	},
}).Parse(reportHTML))

// plainLogin is a login that can be the name of a file on every system.
var plainLogin = regexp.MustCompile(`^[A-Za-z0-9][A-Za-z0-9_@+-]*(\.[A-Za-z0-9_@+-]+)*$`)

// pageName returns the file name of a student's page. It depends on nothing but the login, so a link that the teacher
// has sent to one student never leads to another student's page.
func pageName(login string) string {
	if plainLogin.MatchString(login) && !strings.EqualFold(login, "index") {
		return login + ".html"
	}
	return fmt.Sprintf("student %.6x.html", sha256.Sum256([]byte(login)))
}

// row is a student in the matrix.
type row struct {
	Mark
	Page string
}

// WriteHTML writes index.html with a table of the class, and a page for each student. It
// creates the folder if it is missing, and does not delete old pages.
func (c Class) WriteHTML(dir string) error {
	if err := os.MkdirAll(dir, newFolderMode); err != nil {
		return err
	}
	matrix := struct {
		Class
		Rows    []row
		Lost    []int // by check: how many have not all of its points
		Names   []labs.Result
		AnyLate bool
	}{Class: c}
	if len(c.Marks) > 0 {
		matrix.Names = c.Marks[0].Checks
		matrix.Lost = make([]int, len(matrix.Names))
	}
	for _, m := range c.Marks {
		r := row{m, pageName(m.Login)}
		matrix.Rows = append(matrix.Rows, r)
		matrix.AnyLate = matrix.AnyLate || m.Late
		for n, check := range m.Checks {
			if check.Points < check.Max && n < len(matrix.Lost) {
				matrix.Lost[n]++
			}
		}
		if err := write(filepath.Join(dir, r.Page), "student", struct {
			Mark
			Part string
		}{m, c.Part}); err != nil {
			return err
		}
	}
	return write(filepath.Join(dir, "index.html"), "class", matrix)
}

func write(path, name string, data any) error {
	var page bytes.Buffer
	if err := report.ExecuteTemplate(&page, name, data); err != nil {
		return err
	}
	return os.WriteFile(path, page.Bytes(), userfile.NewFileMode)
}
