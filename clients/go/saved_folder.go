package grapevine

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"sync"
	"time"
)

// All libraries have these values: see "Saved lists" in clients/conformance/README.md.
const (
	savedAgeMax   = time.Hour
	savedBytesMax = 16 << 20
)

var (
	// GRAPEVINE_LISTS can name a folder with other files, which must stay.
	savedNamePattern = regexp.MustCompile(`^[0-9a-f]{32,64}\.json`)
	sweptFolders     sync.Map
)

// savedFolder is the path of the folder with the saved lists. It is checked before each use,
// because any user can create it in /dev/shm after it was deleted.
type savedFolder string

// findSavedFolder returns "" if nothing is to be saved.
func findSavedFolder() savedFolder {
	given := os.Getenv("GRAPEVINE_LISTS")
	if given == "off" || os.Geteuid() < 0 { // Windows has no such ids.
		return ""
	}
	if given != "" {
		return savedFolder(filepath.Clean(given)) // With a final slash, Lstat would follow a link.
	}
	if _, err := os.Stat("/dev/shm"); err != nil {
		return ""
	}
	return savedFolder(fmt.Sprint("/dev/shm/grapevine-lists-", os.Geteuid()))
}

func (f savedFolder) pathOf(name string) (string, error) {
	info, err := os.Lstat(string(f))
	if err != nil {
		return "", err
	}
	if !info.IsDir() || !isOwn(info) || info.Mode().Perm()&0o077 != 0 {
		return "", fmt.Errorf("%s must be a folder of this user with the mode 700; "+
			"delete it, or set GRAPEVINE_LISTS", f)
	}
	return filepath.Join(string(f), name), nil
}

// read treats a file that is too old as missing.
func (f savedFolder) read(name string, ageMax time.Duration) ([]byte, error) {
	path, err := f.pathOf(name)
	if err != nil {
		return nil, err
	}
	file, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	switch info, err := file.Stat(); {
	case err != nil:
		return nil, err
	case time.Since(info.ModTime()) >= ageMax:
		return nil, fs.ErrNotExist
	case info.Size() > savedBytesMax:
		return nil, fmt.Errorf("%s has more than %d bytes", path, savedBytesMax)
	}
	return io.ReadAll(file)
}

func (f savedFolder) write(name string, content []byte) error {
	if err := os.Mkdir(string(f), 0o700); err != nil && !errors.Is(err, fs.ErrExist) {
		return err
	}
	path, err := f.pathOf(name)
	if err != nil {
		return err
	}
	// A write can fail, and must not leave the old list behind.
	if err := f.remove(name); err != nil {
		return err
	}
	// The sweep comes first, because it can make room for the file.
	var sweepErr error
	if _, isSwept := sweptFolders.LoadOrStore(f, true); !isSwept {
		sweepErr = f.sweep()
	}
	if err := replaceFile(path, content); err != nil {
		return err
	}
	return sweepErr
}

// writtenAt returns the zero time for a missing file.
func (f savedFolder) writtenAt(name string) (time.Time, error) {
	path, err := f.pathOf(name)
	if err != nil {
		return time.Time{}, allowMissingFile(err)
	}
	info, err := os.Stat(path)
	if err != nil {
		return time.Time{}, allowMissingFile(err)
	}
	return info.ModTime(), nil
}

func (f savedFolder) writeEmpty(name string) error {
	path, err := f.pathOf(name)
	if err != nil {
		return allowMissingFile(err)
	}
	return os.WriteFile(path, nil, 0o600)
}

func (f savedFolder) touch(name string) error {
	path, err := f.pathOf(name)
	if err != nil {
		return err
	}
	return os.Chtimes(path, time.Now(), time.Now())
}

func (f savedFolder) remove(name string) error {
	path, err := f.pathOf(name)
	if err == nil {
		err = os.Remove(path)
	}
	return allowMissingFile(err)
}

func (f savedFolder) sweep() error {
	entries, err := os.ReadDir(string(f))
	if err != nil {
		return err
	}
	for _, each := range entries {
		if !savedNamePattern.MatchString(each.Name()) {
			continue
		}
		info, err := each.Info()
		if err == nil && time.Since(info.ModTime()) >= savedAgeMax {
			err = f.remove(each.Name())
		}
		if allowMissingFile(err) != nil { // Other processes sweep too.
			return err
		}
	}
	return nil
}

// replaceFile uses a rename, so that a reader never sees half of the content.
func replaceFile(path string, content []byte) error {
	file, err := os.CreateTemp(filepath.Dir(path), filepath.Base(path)+".*")
	if err != nil {
		return err
	}
	_, err = file.Write(content)
	if closeErr := file.Close(); err == nil {
		err = closeErr
	}
	if err == nil {
		err = os.Rename(file.Name(), path)
	}
	if err != nil {
		_ = os.Remove(file.Name()) // The first error is the cause, and a later sweep tries again.
	}
	return err
}

func allowMissingFile(err error) error {
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}
