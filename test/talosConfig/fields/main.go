// Prints the fields and the enumerations that Talos' library decodes, as JSON: fields KIND...
// Talos' published schema has neither the deprecated fields nor every kind, so this reads the types behind it.
package main

import (
	"encoding"
	"encoding/json"
	"os"
	"reflect"
	"strings"

	"github.com/siderolabs/talos/pkg/machinery/config/configloader"
	"github.com/siderolabs/talos/pkg/machinery/config/types/v1alpha1"
)

// By path: the type of each setting, and the values of each enumeration. `*` is a key of a map.
var (
	types  = map[string]string{}
	values = map[string][]string{}
)

func decodesItself(t reflect.Type) bool {
	_, fromYaml := reflect.PointerTo(t).MethodByName("UnmarshalYAML")
	_, fromText := reflect.PointerTo(t).MethodByName("UnmarshalText")
	return fromText || (fromYaml && t.Name() != "ClusterInlineManifests" && !strings.HasPrefix(t.Name(), "PEM"))
}

func enumerate(path string, t reflect.Type) {
	for number := range 1 << min(t.Bits(), 16) {
		value := reflect.ValueOf(number).Convert(t).Interface()
		text, _ := value.(encoding.TextMarshaler).MarshalText()
		if reflect.New(t).Interface().(encoding.TextUnmarshaler).UnmarshalText(text) == nil {
			values[path] = append(values[path], string(text))
		}
	}
}

func walk(path string, t reflect.Type, lists string) {
	switch kind := t.Kind(); {
	case kind == reflect.Pointer:
		walk(path, t.Elem(), lists)
	case decodesItself(t):
		types[path] = lists + "text"
		if _, isEnum := t.MethodByName("MarshalText"); isEnum && kind >= reflect.Int && kind <= reflect.Uint64 {
			enumerate(path, t)
		}
	case kind == reflect.Slice && t.Elem().Kind() != reflect.Uint8:
		walk(path, t.Elem(), lists+"[]")
	case kind == reflect.Map:
		types[path] = lists + "map"
		walk(path+".*", t.Elem(), "")
	case kind == reflect.Struct && t.Name() != "Unstructured":
		fields(path, t)
		types[path] = lists + "fields"
	case kind == reflect.Bool || kind == reflect.String:
		types[path] = lists + kind.String()
	case kind >= reflect.Int && kind <= reflect.Uint64 && t.Name() != "Duration":
		types[path] = lists + "number"
	default:
		types[path] = lists + "text"
	}
}

func fields(path string, t reflect.Type) {
	for field := range t.Fields() {
		name, options, _ := strings.Cut(field.Tag.Get("yaml"), ",")
		if strings.Contains(options, "inline") {
			walk(path, field.Type, "")
		} else if name != "-" && field.IsExported() {
			if name == "" {
				name = strings.ToLower(field.Name)
			}
			walk(strings.TrimPrefix(path+"."+name, "."), field.Type, "")
		}
	}
}

func main() {
	walk("", reflect.TypeFor[v1alpha1.Config](), "")
	for _, kind := range os.Args[1:] {
		if config, err := configloader.NewFromBytes([]byte("apiVersion: v1alpha1\nkind: " + kind)); err == nil {
			walk(kind, reflect.TypeOf(config.Documents()[0]), "")
		}
	}
	if err := json.NewEncoder(os.Stdout).Encode(map[string]any{"types": types, "values": values}); err != nil {
		panic(err)
	}
}
