package seaweed

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/BurntSushi/toml"

	"weed/internal/security/trust"
	"weed/internal/text/plaintext"
)

// Security is what SeaweedFS's security.toml and its environment variables say.
type Security struct {
	File      string // "" if there is none
	Keys      trust.ForeignKeys
	TokenLife time.Duration // 0 if none is set
	WhiteList string
	NoListing bool             // filers do not list directories
	HTTPS     map[string]HTTPS // by master, volume, filer and client
	// Closes names a setting that only a cluster with a secret can honour, "" if there is none.
	Closes string
}

// HTTPS names PEM files.
type HTTPS struct{ Cert, Key, CA string }

// SecurityDirs returns where SeaweedFS looks for security.toml. The first that has one counts.
func SecurityDirs() []string {
	return []string{".", filepath.Join(os.Getenv("HOME"), ".seaweedfs"), "/usr/local/etc/seaweedfs", "/etc/seaweedfs"}
}

// securitySections are what the variables begin with that belong to this file. Others are for other files, or are weed's own.
var securitySections = []string{"jwt_", "access_ui", "guard_", "https_", "grpc_", "s3_sse_", "s3_trusted_proxies_", "filer_expose_directory_metadata_"}

// harmless are settings that ask for no more than weed does anyway: it has no pages on volume servers and no admin server, allows no
// other site unless a flag says so, and makes no tokens for filers.
var harmless = []string{"access_ui", "cors_allowed_origins_", "admin_", "https_admin_", "https_client_insecure_skip_verify",
	"jwt_filer_signing_expires_after_seconds", "jwt_filer_signing_read_expires_after_seconds"}

func beginsWithAny(name string, prefixes []string) bool {
	return slices.ContainsFunc(prefixes, func(p string) bool { return strings.HasPrefix(name, p) })
}

// settings are by their names in lower case, with underscores for dots: as the variables have them.
type settings map[string]setting

type setting struct{ name, value string } // the name as it was written

// take returns a value, and notes that it is honoured.
func (s settings) take(name string) string {
	defer delete(s, name)
	return s[name].value
}

// ReadSecurity reads the file, and the variables of an environment, which win. A setting that is not known is an error: it may protect
// something. No error has a value in it.
func ReadSecurity(dirs, environment []string) (*Security, error) {
	sec, all := &Security{HTTPS: map[string]HTTPS{}}, settings{}
	for _, dir := range dirs {
		file := filepath.Join(dir, "security.toml")
		if _, err := os.Lstat(file); err != nil { // also in a directory that this user can't enter
			continue
		}
		if err := all.read(file); err != nil {
			return nil, err
		}
		sec.File = file
		break
	}
	for _, line := range environment {
		variable, value, _ := strings.Cut(line, "=")
		if name, ok := strings.CutPrefix(strings.ToLower(variable), "weed_"); ok && value != "" && beginsWithAny(name, securitySections) {
			all[name] = setting{variable, value}
		}
	}
	for _, name := range slices.Sorted(maps.Keys(all)) {
		if strings.HasPrefix(name, "grpc_") || strings.HasPrefix(name, "jwt_") && strings.HasSuffix(name, "_key") {
			sec.Closes = all[name].name
		}
	}
	errs := []error{sec.take(all)}
	for _, name := range slices.Sorted(maps.Keys(all)) {
		if !beginsWithAny(name, harmless) && !strings.HasPrefix(name, "grpc_") { // the secret takes the place of gRPC's certificates
			errs = append(errs, fmt.Errorf("%s is a setting of SeaweedFS that weed can't honour: remove it if you can do without", all[name].name))
		}
	}
	return sec, errors.Join(errs...)
}

func (sec *Security) take(all settings) error {
	sec.Keys = trust.ForeignKeys{WriteBlobs: all.take("jwt_signing_key"), ReadBlobs: all.take("jwt_signing_read_key"),
		WriteFiles: all.take("jwt_filer_signing_key"), ReadFiles: all.take("jwt_filer_signing_read_key")}
	sec.WhiteList = all.take("guard_white_list")
	if text := all.take("filer_expose_directory_metadata_enabled"); text != "" {
		sec.NoListing = !isOn(text)
	}
	for _, of := range []string{"master", "volume", "filer", "client"} {
		prefix := "https_" + of + "_"
		h := HTTPS{all.take(prefix + "cert"), all.take(prefix + "key"), all.take(prefix + "ca")}
		if isOn(all.take(prefix + "disable_tls_verify_client_cert")) {
			h.CA = ""
		}
		if of == "client" && isOn(all.take(prefix+"enabled")) || of != "client" && h != (HTTPS{}) {
			sec.HTTPS[of] = h
		}
	}
	for name, key := range map[string]string{"jwt_signing_expires_after_seconds": sec.Keys.WriteBlobs, "jwt_signing_read_expires_after_seconds": sec.Keys.ReadBlobs} {
		given := all[name]
		if all.take(name) == "" || key == "" {
			continue
		}
		seconds, err := strconv.ParseUint(given.value, 10, 31)
		if err != nil {
			return fmt.Errorf("%s is not a number of seconds", given.name)
		}
		if life := time.Duration(seconds) * time.Second; life > 0 && (sec.TokenLife == 0 || life < sec.TokenLife) {
			sec.TokenLife = life
		}
	}
	return nil
}

func isOn(text string) bool {
	on, _ := strconv.ParseBool(text)
	return on
}

// maxSecurityBytes is a hundred times the size of the file that SeaweedFS proposes.
const maxSecurityBytes = 1 << 20

func (s settings) read(file string) error {
	if info, err := os.Stat(file); err == nil && (!info.Mode().IsRegular() || info.Size() > maxSecurityBytes) {
		return fmt.Errorf("%s is not a settings file: %w", file, fs.ErrInvalid)
	}
	text, err := os.ReadFile(file)
	if err != nil {
		return err
	}
	var tree map[string]any
	if err := toml.Unmarshal(plaintext.Decode(text), &tree); err != nil {
		var at toml.ParseError
		errors.As(err, &at)
		return fmt.Errorf("%s: line %d is not TOML", file, at.Position.Line) // the parser's own words may quote a key
	}
	s.add(file, "", tree)
	return nil
}

func (s settings) add(file, prefix string, tree map[string]any) {
	for key, value := range tree {
		text := fmt.Sprint(value)
		switch v := value.(type) {
		case map[string]any:
			s.add(file, prefix+key+".", v)
			continue
		case []any:
			text = strings.Join(strings.Fields(strings.Trim(text, "[]")), ",")
		}
		if text != "" {
			s[strings.ToLower(strings.ReplaceAll(prefix+key, ".", "_"))] = setting{prefix + key + " in " + file, text}
		}
	}
}
