package settings

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"weed/cmd/internal/cli"
	"weed/internal/text/suggest"
)

const variablePrefix = "WEED_"

var (
	wordBoundary = regexp.MustCompile(`([a-z])([A-Z])`)
	// serviceLink is a variable that Kubernetes sets for a service named weed, weed-s3 or the like.
	serviceLink = regexp.MustCompile(`^\w+_PORT=(tcp|udp|sctp)://`)
)

// variableOf returns the variable of a key: WEED_VOLUME_DATA_CENTER for volume.dataCenter.
func variableOf(key string) string {
	return variablePrefix + strings.ToUpper(strings.ReplaceAll(wordBoundary.ReplaceAllString(key, "${1}_$2"), ".", "_"))
}

var separators = strings.NewReplacer("_", "", ".", "")

// fold removes what a key and its variable may differ in, so that nobody has to guess between DATA_CENTER and DATACENTER.
func fold(name string) string {
	return separators.Replace(strings.ToLower(strings.TrimPrefix(name, variablePrefix)))
}

// environment holds the variables that begin with WEED_ and have a value. Their keys are folded.
type environment []entry

func readEnvironment(lines []string) (env environment) {
	for _, line := range slices.Sorted(slices.Values(lines)) {
		name, value, _ := strings.Cut(line, "=")
		if strings.HasPrefix(name, variablePrefix) && value != "" && !serviceLink.MatchString(line) {
			env = append(env, entry{key: fold(name), value: value, source: name})
		}
	}
	return env
}

func (env environment) has(variable string) bool {
	return slices.ContainsFunc(env, func(e entry) bool { return e.source == variable })
}

// find leaves out the variable that a flag's own code reads: that variable is no error where the flag would be one.
func (env environment) find(s *Setting) *entry {
	for _, key := range s.keys {
		for i, e := range env {
			if e.key == fold(key) && e.source != cli.YieldsTo.Value(s.Flag) {
				return &env[i]
			}
		}
	}
	return nil
}

// otherVariables have a meaning, but belong to no flag.
var otherVariables = []string{"WEED_ACCESS_KEY", "WEED_SECRET_KEY", "WEED_SECRET", "WEED_REDIS_PASSWORD", "WEED_CASSANDRA_PASSWORD",
	"WEED_POSTGRES_PASSWORD", "WEED_FLAGS", "WEED_RUNTIME_DIR", "WEED_MAKE"}

// checkEnvironment returns warnings about probable mistakes. An unknown variable is no error, because other programs use the prefix, too.
func (s *Settings) checkEnvironment(env environment) (warnings []string) {
	own := keysOf(s.All)
	for _, e := range env {
		same := func(key string) bool { return fold(key) == e.key }
		if slices.ContainsFunc(own, same) || slices.Contains(otherVariables, e.source) {
			continue
		}
		if users, key := s.usersOf(same); len(users) > 0 {
			if !s.isForOthers(key) {
				warnings = append(warnings, fmt.Sprintf("%s has no effect on weed %s: it is for %s", e.source, s.command.Name(), strings.Join(users, ", ")))
			}
			continue
		}
		if i := slices.IndexFunc(own, func(key string) bool { return suggest.IsTypo(e.key, fold(key)) }); i >= 0 {
			warnings = append(warnings, fmt.Sprintf("%s has no effect; did you mean %s?", e.source, variableOf(own[i])))
		}
	}
	return warnings
}
