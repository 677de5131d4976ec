package draft

import (
	"cmp"
	"regexp"
	"strconv"
	"strings"
)

var notInName = regexp.MustCompile(`[^a-z0-9_]+`)

// Name returns a name for a block that resembles a text, or "".
func Name(text string) string {
	const longest = 40
	name := strings.Trim(notInName.ReplaceAllString(strings.ToLower(text), "-"), "-_")
	return strings.TrimRight(name[:min(len(name), longest)], "-")
}

// Names hands out names that differ from each other.
type Names map[string]int

// Take returns the name itself, or with a number if it is taken.
func (n Names) Take(name string) string {
	free := name
	for n[free] > 0 {
		n[name]++
		free = name + "-" + strconv.Itoa(n[name])
	}
	n[free]++
	return free
}

// nameRoutes names routes after their services or rules. Only a route to a service may have its name, since
// any other would forward to it.
func (b *builder) nameRoutes() {
	names, sites, isUsed := Names{}, map[*Site]bool{}, map[string]bool{}
	for _, s := range b.Services {
		names.Take(s.Name)
	}
	for _, r := range b.routes {
		sites[r.site] = true
	}
	for _, r := range b.routes {
		name := Name(r.Hint)
		switch {
		case r.Service != "" && (name == "" && r.When.isZero() || name == r.Service) && !isUsed[r.Service]:
			r.name, isUsed[r.Service] = r.Service, true
			continue
		case name == "" && r.hosts == nil:
			name = "site"
		case name == "":
			name = cmp.Or(Name(r.site.Name), "site")
		case len(sites) > 1 && r.hosts != nil:
			name = Name(r.site.Name + "-" + name)
		}
		if len(r.When.Methods) == 1 {
			name += "-" + Name(r.When.Methods[0])
		}
		if r.When.Scheme == "http" {
			name += "-http"
		}
		r.name = names.Take(name)
	}
}

func (s *Service) instanceID(i int) string {
	if len(s.Instances) == 1 {
		return s.Name
	}
	return s.Name + "." + strconv.Itoa(i+1)
}
