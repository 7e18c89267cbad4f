// Command proxy writes this module, as it is committed, into a folder that the go command reads
// with GOPROXY=file://FOLDER. Run it in the folder of the module: go run ./cmd/proxy FOLDER
//
// The go command cannot fetch from a git URL unless the module's path names that host.
package main

import (
	"archive/zip"
	"bytes"
	"fmt"
	"log"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"
)

const module = "grapevine.example/grapevine"

func main() {
	log.SetFlags(0)
	if len(os.Args) != 2 {
		log.Fatal("usage: go run ./cmd/proxy FOLDER")
	}
	// The version names the last commit of the module, so all clones get the same checksum.
	var seconds int64
	var commit string
	must(fmt.Sscan(string(git("log", "-1", "--format=%ct %H", "--", ".")), &seconds, &commit))
	committed := time.Unix(seconds, 0).UTC()
	version := fmt.Sprintf("v0.0.0-%s-%.12s", committed.Format("20060102150405"), commit)
	info := fmt.Sprintf(`{"Version": %q, "Time": %q}`, version, committed.Format(time.RFC3339))

	folder := filepath.Join(os.Args[1], module)
	check(os.MkdirAll(filepath.Join(folder, "@v"), 0o755))
	for name, content := range map[string][]byte{
		"@latest":                 []byte(info),
		"@v/list":                 nil, // It has only tagged versions.
		"@v/" + version + ".info": []byte(info),
		"@v/" + version + ".mod":  git("cat-file", "blob", "HEAD:./go.mod"),
		"@v/" + version + ".zip":  archive(module + "@" + version + "/"),
	} {
		check(os.WriteFile(filepath.Join(folder, name), content, 0o644))
	}
	fmt.Println(module + "@" + version)
}

// "git archive" would add entries for folders, with which "go mod verify" fails.
func archive(prefix string) []byte {
	var content bytes.Buffer
	files := zip.NewWriter(&content)
	names := strings.TrimSuffix(string(git("ls-tree", "-rz", "--name-only", "HEAD")), "\x00")
	for _, name := range strings.Split(names, "\x00") {
		must(must(files.Create(prefix + name)).Write(git("cat-file", "blob", "HEAD:./"+name)))
	}
	check(files.Close())
	return content.Bytes()
}

func git(arguments ...string) []byte {
	command := exec.Command("git", arguments...)
	command.Stderr = os.Stderr
	output, err := command.Output()
	if err != nil {
		log.Fatalf("git %s: %v; run this in clients/go of a clone", arguments[0], err)
	}
	return output
}

func must[T any](value T, err error) T {
	check(err)
	return value
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
