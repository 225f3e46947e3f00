package cli

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"

	"github.com/spf13/pflag"
)

// Hidden is printed in the place of a secret.
const Hidden = "(hidden)"

// passwordForms match the value of a flag, with a group for the password. They do not use net/url, because a password with an
// unescaped / or @ is a password, too.
var passwordForms = []*regexp.Regexp{
	regexp.MustCompile(`(?s)^\s*(?:[^\s/]+,\s*)?(?:[\w+.-]*:)?//[^/:]*:(.+)@`),                                             // redis://user:PASSWORD@host
	regexp.MustCompile(`(?s)^\s*(?:[^\s/]+,\s*)?[\w+.-]*://([^/:]+)@`),                                                     // https://TOKEN@host
	regexp.MustCompile(`(?s)^\s*[^\s/:]*:((?:/?[^/]).*)@[\w.\[\]:-]+(?:[/,?].*)?\s*$`),                                     // user:PASSWORD@host
	regexp.MustCompile(`(?s)^\s*([^\s/:]+)@[\w.\[\]:-]+:\d+(?:[/,?].*)?\s*$`),                                              // PASSWORD@host:port
	regexp.MustCompile(`(?si)^\s*(?:[\w+.-]*://.*?|[\w\[]\S*?)[?&;,][\w-]*(?:pass|pwd|secret|token|key|sig|auth)\w*=(.+)`), // host?password=PASSWORD
}

// HidePassword returns the value of a flag without the password that it may have as a URL or an address.
func HidePassword(value string) string {
	from, to := len(value), 0
	for _, form := range passwordForms { // a value may be read in several ways, and no reading may show a password
		if at := form.FindStringSubmatchIndex(value); at != nil {
			from, to = min(from, at[2]), max(to, at[3])
		}
	}
	if to == 0 {
		return value
	}
	return value[:from] + Hidden + value[to:]
}

// WithoutPassword returns the value of a flag as it may be shown. In the name of a host, all that precedes an @ is a password.
func WithoutPassword(flag *pflag.Flag) string {
	value := flag.Value.String()
	if at := strings.LastIndexByte(value, '@'); at > 0 && namesHosts(flag) && !strings.Contains(value, "://") {
		return Hidden + HidePassword(value[at:])
	}
	return HidePassword(value)
}

// HidePasswordsOf returns a message without the passwords in the arguments of the command line.
func HidePasswordsOf(args []string, message string) string {
	for _, value := range args {
		if strings.HasPrefix(value, "-") {
			_, value, _ = strings.Cut(value, "=")
		}
		if shown := HidePassword(value); shown != value {
			quoted := strconv.Quote(value)
			message = strings.NewReplacer(value, shown, quoted[1:len(quoted)-1], shown).Replace(message)
		}
	}
	return message
}

// RefusePasswords returns an error if a flag has a password in an address, unless the flag is a Secret. No other flag makes use of
// such a password, and libraries would repeat the address, or pieces of it, in their errors and in the log.
func RefusePasswords(flags *pflag.FlagSet) (err error) {
	flags.Visit(func(flag *pflag.Flag) {
		if shown := WithoutPassword(flag); err == nil && !Secret.On(flag) && isAddress(flag) && shown != flag.Value.String() {
			err = BadValue(flag.Name, fmt.Errorf("%s has a password, which this flag does not take: give the address alone, and the password "+
				"in its own flag, file or variable", shown))
		}
	})
	return err
}

// isAddress reports whether a flag names a server. The name of a file or an object may look like user:password@host.
func isAddress(flag *pflag.Flag) bool {
	return strings.Contains(flag.Value.String(), "://") || namesHosts(flag) || strings.Contains(flag.Usage, "URL")
}

func namesHosts(flag *pflag.Flag) bool {
	return strings.Contains(flag.Usage, "host:port") || strings.Contains(flag.Usage, "`address`") || flag.Name == "peers"
}
