// Stands in for the library of Omni's tunnel, whose release for Talos 1.15 the module proxy does not serve. No node of the
// lab connects to Omni, so each call fails. The packages have only the names that Talos compiles against.
module github.com/siderolabs/siderolink

go 1.27.0
