package programs

import (
	_ "embed"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
)

//go:embed install.sh
var installScript string

// Install installs as many of the missing dependencies as it can, and writes its progress to out. If interactive is set,
// sudo may ask for a password. If any dependency is still missing, the error wraps ErrMissing and lists them.
func (s System) Install(out io.Writer, interactive bool) error {
	missing, err := s.listMissing()
	if err != nil || len(missing) == 0 {
		return err
	}
	if err := s.runInstaller(out, missing, interactive); err != nil {
		fmt.Fprintf(out, "Cannot install the programs that some tests need: %v.\n", err)
	}
	missing, err = s.listMissing()
	if err != nil || len(missing) == 0 {
		return err
	}
	var list strings.Builder
	for _, d := range missing {
		fmt.Fprintf(&list, "\n  %s: %s", d.name, s.installHint(d))
	}
	return fmt.Errorf("%ws:%s", ErrMissing, &list)
}

func (s System) runInstaller(out io.Writer, missing []dependency, interactive bool) error {
	manager := findManager()
	if manager == "" {
		return errors.New("found none of apt-get, dnf and brew")
	}
	var packages []string
	for _, d := range missing {
		packages = append(packages, s.listPackages(manager, d)...)
	}
	if len(packages) == 0 {
		return fmt.Errorf("%s has no usable package", manager)
	}
	fmt.Fprintf(out, "Installing for the tests, with %s: %s\n", manager, strings.Join(packages, " "))
	args := append([]string{"/bin/sh", "-c", installScript, "install.sh", manager}, packages...)
	if needsSudo(manager) {
		sudo := []string{"sudo", "-n"}
		if interactive {
			sudo = []string{"sudo", "-p", "[sudo] password for %p, or Ctrl-D to skip the installation: "}
		}
		args = slices.Concat(sudo, args)
	}
	cmd := exec.Command(args[0], args[1:]...)
	cmd.Stdout = out
	cmd.Stderr = out
	if err := cmd.Run(); err != nil {
		return fmt.Errorf("run %s: %w", args[0], err)
	}
	return nil
}

// findManager returns the name of the system's package manager, or "" if it has no supported one.
func findManager() string {
	for _, name := range []string{"apt-get", "dnf", "brew"} {
		if _, err := exec.LookPath(name); err == nil {
			return name
		}
	}
	return ""
}

func needsSudo(manager string) bool { return manager != "brew" && os.Geteuid() != 0 }

func (s System) listPackages(manager string, d dependency) []string {
	switch manager {
	case "apt-get":
		if d.name == browser && s.isUbuntu() {
			return nil // its Chromium is a snap
		}
		return d.apt
	case "dnf":
		return d.dnf
	case "brew":
		return d.brew
	}
	return nil
}

var ubuntuID = regexp.MustCompile(`(?m)^ID(_LIKE)?=.*ubuntu`)

func (s System) isUbuntu() bool {
	release, err := os.ReadFile(s.root + "/etc/os-release")
	return err == nil && ubuntuID.Match(release)
}

// installHint returns the command that installs a dependency, or where to download it.
func (s System) installHint(d dependency) string {
	manager := findManager()
	packages := s.listPackages(manager, d)
	if len(packages) == 0 {
		return "see " + d.download
	}
	command := manager + " install " + strings.Join(packages, " ")
	if needsSudo(manager) {
		return "sudo " + command
	}
	return command
}
