package policy

// trustedHTML allows one unescaped variable per type, so that it is easy to audit.
func (c *checker) trustedHTML() {
	trusted := ""
	for _, name := range c.dataNames() {
		switch {
		case !c.Data[name].TrustedHTML:
		case trusted == "":
			trusted = name
		default:
			c.bad(at("data", name, "trusted_html"), "only one variable can be trusted HTML, and %q already is", trusted)
		}
	}
}
