// Command proxy writes this module and that of the provider for OpenFeature, as they are committed,
// into a folder that the go command reads with GOPROXY=file://FOLDER. Run it in the folder of this
// module: go run ./cmd/proxy FOLDER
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

const (
	module   = "grapevine.example/grapevine"
	provider = "openfeature/"
)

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

	// The provider needs the library of the same commit.
	content := func(name string) []byte {
		text := git("cat-file", "blob", "HEAD:./"+name)
		if name != provider+"go.mod" {
			return text
		}
		return bytes.Replace(text, []byte(module+" v0.0.0"), []byte(module+" "+version), 1)
	}
	for _, part := range []string{provider, ""} {
		path := strings.TrimSuffix(module+"/"+part, "/")
		folder := filepath.Join(os.Args[1], path)
		check(os.MkdirAll(filepath.Join(folder, "@v"), 0o755))
		for name, data := range map[string][]byte{
			"@latest":                 []byte(info),
			"@v/list":                 nil, // It has only tagged versions.
			"@v/" + version + ".info": []byte(info),
			"@v/" + version + ".mod":  content(part + "go.mod"),
			"@v/" + version + ".zip":  archive(path+"@"+version+"/", part, content),
		} {
			check(os.WriteFile(filepath.Join(folder, name), data, 0o644))
		}
	}
	fmt.Println(module + "@" + version)
}

// "git archive" would add entries for folders, with which "go mod verify" fails.
func archive(prefix, part string, content func(string) []byte) []byte {
	var packed bytes.Buffer
	files := zip.NewWriter(&packed)
	names := strings.TrimSuffix(string(git("ls-tree", "-rz", "--name-only", "HEAD")), "\x00")
	for _, name := range strings.Split(names, "\x00") {
		if strings.HasPrefix(name, provider) == (part == provider) {
			must(must(files.Create(prefix + strings.TrimPrefix(name, part))).Write(content(name)))
		}
	}
	check(files.Close())
	return packed.Bytes()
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
