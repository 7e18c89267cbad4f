package grapevine

import (
	"fmt"
	"log"
	"os"
	"regexp"
	"strings"
	"time"
)

const systemSocket = "/run/grapevine/api.sock"

var (
	urlPattern      = regexp.MustCompile(`^(https?://|unix:).`)
	tokenPattern    = regexp.MustCompile(`^[!-~]+$`)
	wildcardPattern = regexp.MustCompile(`^(0\.0\.0\.0|\[::\]):`)
)

// Options may all be empty. What is not given comes from GRAPEVINE_URL, GRAPEVINE_TOKEN and so on,
// or from the daemon's files.
type Options struct {
	Overlay   string
	URL       string // http://, https:// or unix:PATH
	Token     string
	TokenFile string
	State     string // The daemon's state folder. With it, only GRAPEVINE_OVERLAY is read.
	CA        string // A PEM file with the certificate authorities to trust.
	// How long a request waits for a daemon that is away or busy. Default: 30 seconds.
	Timeout time.Duration
	// Gets the failures in the background, and may publish them. Default: the standard log.
	OnError func(error)
}

func (o *Options) complete() error {
	if os.Getenv("GRAPEVINE_NAMESPACE") != "" {
		return fmt.Errorf("GRAPEVINE_NAMESPACE is set, but only overlays keep environments apart; "+
			"follow the changelog's upgrade step %q; setting GRAPEVINE_OVERLAY in its place is not enough",
			"Environments")
	}
	if o.Overlay == "" {
		o.Overlay = os.Getenv("GRAPEVINE_OVERLAY")
	}
	if o.State == "" {
		variables := map[string]*string{"URL": &o.URL, "STATE": &o.State, "CA": &o.CA}
		if o.TokenFile == "" {
			variables["TOKEN"], variables["TOKEN_FILE"] = &o.Token, &o.TokenFile
		}
		for name, value := range variables {
			if *value == "" {
				*value = os.Getenv("GRAPEVINE_" + name)
			}
		}
	}
	o.Token = strings.TrimSpace(o.Token) // A Secret of Kubernetes may end with a line feed.
	if o.Timeout == 0 {
		o.Timeout = 30 * time.Second
	}
	if o.OnError == nil {
		o.OnError = func(err error) { log.Print("grapevine: ", err) }
	}
	if o.URL != "" && !urlPattern.MatchString(o.URL) {
		return fmt.Errorf("'%s' is no URL of a daemon; write http://HOST:PORT or unix:PATH", o.URL)
	}
	return nil
}

// find returns no file if the token is given as text, or if none is needed.
func (o *Options) find() (url, tokenFile string, err error) {
	if o.Token == "" {
		tokenFile = o.TokenFile
	}
	if o.URL != "" {
		return strings.TrimRight(o.URL, "/"), tokenFile, nil
	}
	for _, folder := range o.folders() {
		run, err := readRunFile(folder)
		if err != nil {
			continue // No daemon of ours runs there.
		}
		if run.Socket != "" {
			return "unix:" + run.Socket, tokenFile, nil
		}
		if o.Token == "" && tokenFile == "" {
			tokenFile = folder + "/token"
		}
		scheme := "http://"
		if run.TLS {
			scheme = "https://"
		}
		return scheme + wildcardPattern.ReplaceAllString(run.HTTP, "127.0.0.1:"), tokenFile, nil
	}
	if o.State == "" {
		if _, err := os.Stat(systemSocket); err == nil {
			return "unix:" + systemSocket, tokenFile, nil
		}
	}
	return "", "", fmt.Errorf(
		"no readable run.json in %s; start 'grapevine agent', or set GRAPEVINE_URL",
		strings.Join(o.folders(), " or "))
}

func (o *Options) folders() []string {
	if o.State != "" {
		return []string{o.State}
	}
	home := os.Getenv("XDG_STATE_HOME")
	if home == "" {
		home = os.Getenv("HOME") + "/.local/state"
	}
	return []string{home + "/grapevine", "/var/lib/grapevine"}
}

type runFile struct {
	HTTP, Socket string
	TLS          bool
}

func readRunFile(folder string) (runFile, error) {
	content, err := os.ReadFile(folder + "/run.json")
	if err != nil {
		return runFile{}, err
	}
	return decode[runFile](content)
}

func readToken(path string) (string, error) {
	content, err := os.ReadFile(path)
	if err != nil {
		return "", fmt.Errorf("cannot read the token: %w", err)
	}
	token := strings.Trim(string(content), "\ufeff \t\r\n")
	if !tokenPattern.MatchString(token) {
		return "", fmt.Errorf("%s has no token; write the token into it, and nothing else", path)
	}
	return token, nil
}
