// Kubernetes' agnhost with only the command that the network check runs.
package main

import (
	"os"

	"github.com/spf13/cobra"
	"k8s.io/kubernetes/test/images/agnhost/connect"
)

func main() {
	root := &cobra.Command{Use: "agnhost"}
	root.AddCommand(connect.CmdConnect)
	if root.Execute() != nil {
		os.Exit(1)
	}
}
