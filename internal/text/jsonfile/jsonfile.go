// Package jsonfile decodes JSON that people write by hand. Its errors name the line, and never quote a value: it may be a secret.
package jsonfile

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"strings"

	"weed/internal/text/suggest"
)

// Check returns an error unless text is one JSON value.
func Check(text []byte) error {
	var syntax *json.SyntaxError
	if err := json.Unmarshal(text, new(json.RawMessage)); errors.As(err, &syntax) {
		return fmt.Errorf("line %d: invalid JSON: %w", lineAt(text, syntax.Offset), err)
	}
	return nil
}

// Decode stores text in the struct that target points to. It refuses keys that the struct does not have. Each field needs a json tag.
func Decode(text []byte, target any) error {
	if err := Check(text); err != nil {
		return err
	}
	var mismatch *json.UnmarshalTypeError
	if err := json.Unmarshal(text, target); errors.As(err, &mismatch) {
		return fmt.Errorf("line %d: expected %s", lineAt(text, mismatch.Offset), describe(mismatch.Type))
	} else if err != nil {
		return err
	}
	// The decoder's own check for unknown keys reports no position.
	return checkKeys(json.NewDecoder(bytes.NewReader(text)), text, reflect.TypeOf(target).Elem())
}

// checkKeys reads the next value, which is known to fit the type t.
func checkKeys(d *json.Decoder, text []byte, t reflect.Type) error {
	if t.Kind() != reflect.Struct && t.Kind() != reflect.Slice {
		return d.Decode(new(json.RawMessage))
	}
	token, err := d.Token()
	if _, opens := token.(json.Delim); !opens {
		return err // null
	}
	for d.More() {
		var inner reflect.Type
		if t.Kind() == reflect.Slice {
			inner = t.Elem()
		} else if inner, err = readKey(d, text, t); err != nil {
			return err
		}
		if err := checkKeys(d, text, inner); err != nil {
			return err
		}
	}
	_, err = d.Token()
	return err
}

// readKey reads the next key of an object, and returns the type of its field in the struct t.
func readKey(d *json.Decoder, text []byte, t reflect.Type) (reflect.Type, error) {
	token, err := d.Token()
	if err != nil {
		return nil, err
	}
	key, _ := token.(string)
	var names []string
	for field := range t.Fields() {
		name, _, _ := strings.Cut(field.Tag.Get("json"), ",")
		if strings.EqualFold(name, key) { // as encoding/json matches them
			return field.Type, nil
		}
		names = append(names, name)
	}
	line := lineAt(text, d.InputOffset())
	if near := suggest.Nearest(key, names); near != "" {
		return nil, fmt.Errorf("line %d: unknown key %.64q; did you mean %q?", line, key, near)
	}
	return nil, fmt.Errorf("line %d: unknown key %.64q; the keys here are %s", line, key, strings.Join(names, ", "))
}

// lineAt returns the line of the byte before offset.
func lineAt(text []byte, offset int64) int {
	return 1 + bytes.Count(text[:max(0, min(offset, int64(len(text)))-1)], []byte("\n"))
}

func describe(t reflect.Type) string {
	switch t.Kind() {
	case reflect.Struct, reflect.Map:
		return "an object in { }"
	case reflect.Slice:
		return "a list in [ ]"
	case reflect.String:
		return "a string in quotes"
	case reflect.Bool:
		return "true or false"
	}
	return "a number"
}
