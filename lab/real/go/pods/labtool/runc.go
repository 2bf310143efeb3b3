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
		switch mount := entry.(object); mount["source"] {
		case "/dev":
			// The node's devices are mounts below /dev, which a plain bind would leave out.
			mount["options"] = []string{"rbind", "rw"}
		case "/sys":
			// Talos shares all mounts, so the kubelet's mounts below /sys would stay on the node. Without a securityfs,
			// /sys/kernel/security then becomes a peer of /sys, and each start of the kubelet multiplies the mounts.
			options, _ := mount["options"].([]any)
			mount["options"] = append(options, "rprivate")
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
