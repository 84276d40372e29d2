//go:build interop

package interop

import (
	"errors"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/notifier/notifier/internal/testkit"
)

// manifest has the fields of a Kubernetes object that are needed to run its pod locally.
type manifest struct {
	Kind     string
	Metadata metadata
	Data     map[string]string
	Spec     struct {
		Template struct {
			Metadata metadata
			Spec     podSpec
		}
		// The fields of a Service, ServiceMonitor or Ingress.
		Selector struct {
			MatchLabels map[string]string `yaml:"matchLabels"`
			Labels      map[string]string `yaml:",inline"`
		}
		PublishNotReady bool `yaml:"publishNotReadyAddresses"`
		Ports           []struct{ Name string }
		Endpoints       []struct {
			Port        string
			Relabelings []struct{ Replacement string }
		}
		Rules []struct {
			Host string
			HTTP struct {
				Paths []struct {
					Backend struct {
						Service struct {
							Name string
							Port struct{ Name string }
						}
					}
				}
			}
		}
	}
}

type metadata struct {
	Name                string
	Labels, Annotations map[string]string
}

type podSpec struct {
	ServiceAccount string `yaml:"serviceAccountName"`
	Affinity       map[string]any
	Spread         []struct {
		Selector struct {
			MatchLabels map[string]string `yaml:"matchLabels"`
		} `yaml:"labelSelector"`
	} `yaml:"topologySpreadConstraints"`
	GracePeriod    int         `yaml:"terminationGracePeriodSeconds"`
	InitContainers []container `yaml:"initContainers"`
	Containers     []container
	Volumes        []struct {
		Projected struct {
			Sources []struct {
				Secret struct {
					Name  string
					Items []struct{ Key, Path string }
				}
				ConfigMap struct {
					Name  string
					Items []struct{ Key, Path string }
				} `yaml:"configMap"`
			}
		}
	}
}

type container struct {
	Command, Args []string
	Env           []struct {
		Name, Value string
		From        struct {
			Secret struct{ Name, Key string } `yaml:"secretKeyRef"`
		} `yaml:"valueFrom"`
	}
	Startup   probe `yaml:"startupProbe"`
	Liveness  probe `yaml:"livenessProbe"`
	Readiness probe `yaml:"readinessProbe"`
	Lifecycle struct {
		PreStop struct{ Sleep struct{ Seconds int } } `yaml:"preStop"`
	}
}

type probe struct {
	HTTP struct{ Path, Scheme string } `yaml:"httpGet"`
	TCP  struct{ Port string }         `yaml:"tcpSocket"`
}

// objects holds the manifests of a release by "Kind/name".
type objects map[string]manifest

// localPod runs a pod's containers as local processes. It replaces mount paths with
// temporary directories, and listen addresses with free loopback ports.
type localPod struct {
	t            *testing.T
	secrets      map[string]map[string]string
	config, data string
}

// mountVolume writes or updates the projected volume as the kubelet does: each top-level name
// links into ..data, a symbolic link that is swapped atomically.
func (p localPod) mountVolume(release objects, spec podSpec) {
	p.t.Helper()
	files := map[string]string{}
	for _, volume := range spec.Volumes {
		for _, source := range volume.Projected.Sources {
			secret := p.secrets[source.Secret.Name]
			if source.Secret.Items == nil {
				maps.Copy(files, secret)
			}
			for _, item := range source.Secret.Items {
				files[item.Path] = secret[item.Key]
			}
			data := release["ConfigMap/"+source.ConfigMap.Name].Data
			if source.ConfigMap.Items == nil {
				maps.Copy(files, data)
			}
			for _, item := range source.ConfigMap.Items {
				files[item.Path] = data[item.Key]
			}
		}
	}
	local := strings.NewReplacer("/var/lib/notifier", p.data, "0.0.0.0:8080", "127.0.0.1:0", "0.0.0.0:8081", "127.0.0.1:0", "0.0.0.0:8090", "127.0.0.1:0")
	tree := fstest.MapFS{}
	for name, text := range files {
		tree[name] = &fstest.MapFile{Data: []byte(local.Replace(text))}
		top, _, _ := strings.Cut(name, "/")
		if err := os.Symlink("..data/"+top, filepath.Join(p.config, top)); err != nil && !errors.Is(err, fs.ErrExist) {
			p.t.Fatal(err)
		}
	}
	version, err := os.MkdirTemp(p.config, "..version")
	if err != nil {
		p.t.Fatal(err)
	}
	link := filepath.Join(p.config, "..data")
	if err := errors.Join(os.CopyFS(version, tree), os.Symlink(filepath.Base(version), link+"_tmp"), os.Rename(link+"_tmp", link)); err != nil {
		p.t.Fatal(err)
	}
}

// envArgs returns the arguments with which env(1) runs the container. replacements holds pairs of old and new text.
func (p localPod) envArgs(c container, replacements ...string) (args []string) {
	p.t.Helper()
	if c.Command == nil {
		bin := testkit.Binary(p.t)
		c.Command = []string{bin}
	}
	pairs := append(replacements, "/etc/notifier", p.config)
	for _, v := range c.Env {
		value := strings.ReplaceAll(v.Value, "/etc/notifier", p.config) + p.secrets[v.From.Secret.Name][v.From.Secret.Key]
		args, pairs = append(args, v.Name+"="+value), append(pairs, "$("+v.Name+")", value)
	}
	expand := strings.NewReplacer(pairs...)
	for _, arg := range slices.Concat(c.Command, c.Args) {
		args = append(args, expand.Replace(arg))
	}
	return args
}
