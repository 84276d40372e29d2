package request

import (
	"sync"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/compression"
	"github.com/notifier/notifier/internal/storage/ledger"
	"github.com/notifier/notifier/policy"
	"github.com/notifier/notifier/templates"
)

// Dictionaries caches the compression dictionaries of one set of policies and templates. The zero value is ready to use.
type Dictionaries struct {
	codec compression.Codec
	// byKey maps a dictionaryKey to a *compression.Dictionary, which is nil if the example is short or cannot be rendered.
	byKey sync.Map
}

type dictionaryKey struct {
	typ      string
	channel  notifier.Channel
	template *templates.Template
}

// addDictionary gives in the dictionary for a message, if that is large enough to be compressed.
func (r *Rules) addDictionary(in *ledger.Intent, p *policy.Policy, pc *policy.Channel, locale string, m *Message) {
	if r.Dictionaries == nil || len(m.Content) < compression.MinSize {
		return
	}
	if in.Dictionaries == nil {
		in.Dictionaries = map[string]*compression.Dictionary{}
	}
	in.Dictionaries[m.Version] = r.findDictionary(p, pc, r.Templates.Find(pc.Template, pc.Channel, locale))
}

// findDictionary returns the content that t renders from the policy's examples. It deliberately has no access to a
// request, because erasing a recipient cannot change a dictionary.
func (r *Rules) findDictionary(p *policy.Policy, pc *policy.Channel, t *templates.Template) *compression.Dictionary {
	key := dictionaryKey{p.Type, pc.Channel, t}
	cached, ok := r.Dictionaries.byKey.Load(key)
	if !ok {
		sample, _ := r.renderContent(t, p, pc, NewExample(p).Request) // nil if the examples do not suit the template
		cached, _ = r.Dictionaries.byKey.LoadOrStore(key, r.Dictionaries.codec.NewDictionary(sample))
	}
	return cached.(*compression.Dictionary)
}
