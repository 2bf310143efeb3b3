package main

import (
	"bytes"
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"syscall"
)

type object = map[string]any

// runc starts the real runc without what a user namespace may not set: resource limits and the OOM score.
func runc() {
	if slices.Contains(os.Args, "update") {
		return
	}
	if at := slices.Index(os.Args, "--bundle"); at > 0 {
		edit(filepath.Join(os.Args[at+1], "config.json"), fitBundle)
	}
	if at := slices.Index(os.Args, "--process"); at > 0 {
		edit(os.Args[at+1], fitProcess)
	}
	must(syscall.Exec("/usr/libexec/runc", os.Args, os.Environ()))
}

func fitBundle(spec object) {
	delete(spec["linux"].(object), "resources")
	fitProcess(spec["process"].(object))
	for _, entry := range spec["mounts"].([]any) {
		// The node's devices are mounts below /dev, which a plain bind would leave out.
		if mount := entry.(object); mount["source"] == "/dev" {
			mount["options"] = []string{"rbind", "rw"}
		}
	}
}

func fitProcess(process object) {
	delete(process, "oomScoreAdj")
	delete(process, "rlimits")
}

func edit(file string, change func(object)) {
	text, err := os.ReadFile(file)
	must(err)
	var value object
	decoder := json.NewDecoder(bytes.NewReader(text))
	decoder.UseNumber()
	must(decoder.Decode(&value))
	change(value)
	text, err = json.Marshal(value)
	must(err)
	must(os.WriteFile(file, text, 0o600))
}
