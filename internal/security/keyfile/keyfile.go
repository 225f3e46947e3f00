// Package keyfile reads an S3 key from a file that a person or a program wrote. It serves every flag that names such a file.
//
// A file is JSON, or has assignments such as AWS_ACCESS_KEY_ID=…, in the syntax of the aws CLI, a shell or PowerShell. The case of
// the names does not matter, and the text may be UTF-16. No error shows the content of a file.
package keyfile

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"regexp"
	"strings"

	"weed/internal/text/plaintext"
)

// Key is an S3 key. Token is "" unless the key is temporary.
type Key struct{ AccessKey, Secret, Token string }

// ErrTooLarge says that a file can't be one with a key.
var ErrTooLarge = errors.New("is too large for a file with a key")

// maxBytes keeps a wrong file, such as a device, from filling the memory.
const maxBytes = 1 << 20

// Text returns the content of a file as UTF-8.
func Text(path string) (string, error) {
	file, err := os.Open(path)
	if err != nil {
		return "", err
	}
	defer func() { _ = file.Close() }()
	text, err := io.ReadAll(io.LimitReader(plaintext.NewReader(file), maxBytes+1))
	if len(text) > maxBytes {
		return "", fmt.Errorf("%s %w", path, ErrTooLarge)
	}
	return string(text), err
}

// Read returns the key in a file. In a file with sections, AWS_PROFILE chooses the section.
func Read(path string) (Key, error) {
	text, err := Text(path)
	if err != nil {
		return Key{}, err
	}
	key, err := Parse(text, os.Getenv("AWS_PROFILE"))
	if err != nil {
		return Key{}, fmt.Errorf("%s %w", path, err)
	}
	return key, nil
}

// Parse returns the key in a text. profile is the name of a section, or "" for the default. An error is a sentence without its subject.
func Parse(text, profile string) (key Key, _ error) {
	profile = cmp.Or(profile, "default")
	var fields map[string]json.RawMessage
	if json.Unmarshal([]byte(text), &fields) == nil {
		for name, raw := range fields {
			var value string
			if json.Unmarshal(raw, &value) == nil {
				key.set(name, value)
			}
		}
	} else if lines, others := linesOf(text, profile); others != nil {
		return key, fmt.Errorf("has no section [%s]: set AWS_PROFILE to one of %.40q", profile, others)
	} else {
		for _, line := range lines {
			key.assign(line)
		}
	}
	switch {
	case key.AccessKey == "" && key.Secret == "":
		return Key{}, errors.New("has no key: write the lines AWS_ACCESS_KEY_ID=… and AWS_SECRET_ACCESS_KEY=…")
	case key.AccessKey == "":
		return Key{}, errors.New("has a secret key, but no AWS_ACCESS_KEY_ID")
	case key.Secret == "":
		return Key{}, errors.New("has an access key, but no AWS_SECRET_ACCESS_KEY")
	}
	return key, nil
}

var heading = regexp.MustCompile(`^\[\s*(?:profile\s+)?([^\]]*?)\s*\]`)

// linesOf returns the lines of a section, or else those before all sections. If there are none, it returns the names of the other sections.
func linesOf(text, profile string) (lines, others []string) {
	sections, section := map[string][]string{}, ""
	for line := range strings.Lines(text) {
		line = strings.TrimSpace(line)
		if found := heading.FindStringSubmatch(line); found != nil {
			if section = found[1]; strings.EqualFold(section, "default") {
				section = "default"
			}
			others = append(others, section)
			sections[section] = append(sections[section], "")
		} else if line != "" && line[0] != '#' && line[0] != ';' {
			sections[section] = append(sections[section], line)
		}
	}
	switch {
	case sections[profile] != nil:
		return sections[profile], nil
	case sections[""] != nil:
		return sections[""], nil
	}
	return nil, others
}

var (
	assignment = regexp.MustCompile(`(?i)^(?:(?:export|set)\s+|\$env:)?(\w+)\s*[=:]\s*`)
	// shellWord is a value with its quotes. It ends at a space or a semicolon outside the quotes.
	shellWord = regexp.MustCompile(`^(?:'[^']*'|"[^"]*"|\\'|[^\s;])*`)
	comment   = regexp.MustCompile(`^\s+[#;]`)
	quoted    = regexp.MustCompile(`'[^']*'|"[^"]*"|\\'`)
)

// assign takes the assignments of a line. A shell's line may have several.
func (k *Key) assign(line string) {
	for found := assignment.FindStringSubmatch(line); found != nil; found = assignment.FindStringSubmatch(line) {
		line = line[len(found[0]):]
		value := shellWord.FindString(line)
		rest := strings.TrimLeft(line[len(value):], " \t;")
		switch {
		case strings.HasPrefix(value, "'") || strings.HasPrefix(value, `"`):
			value = quoted.ReplaceAllStringFunc(value, func(piece string) string {
				if piece == `\'` {
					return "'"
				}
				return piece[1 : len(piece)-1]
			})
		case rest != "" && !assignment.MatchString(rest) && !comment.MatchString(line[len(value):]):
			value, rest = line, "" // the aws CLI needs no quotes around spaces
		}
		k.set(found[1], value)
		line = rest
	}
}

func (k *Key) set(name, value string) {
	switch strings.TrimPrefix(strings.ToLower(strings.ReplaceAll(name, "_", "")), "aws") {
	case "accesskeyid", "accesskey", "miniorootuser":
		k.AccessKey = value
	case "secretaccesskey", "secretkey", "miniorootpassword":
		k.Secret = value
	case "sessiontoken":
		k.Token = value
	}
}
