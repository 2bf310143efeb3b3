// The lab's own programs inside of a node, which has no Node.js. The name of the file selects one.
package main

import (
	"log"
	"os"
	"os/signal"
	"path/filepath"
	"syscall"
)

func main() {
	programs := map[string]func(){"runc": runc, "pause": awaitTermination, "web": web, "client": client}
	program, known := programs[filepath.Base(os.Args[0])]
	if !known {
		log.Fatalf("expected to be called runc, pause, web or client, found %s", os.Args[0])
	}
	program()
}

func awaitTermination() {
	signals := make(chan os.Signal, 1)
	signal.Notify(signals, syscall.SIGTERM, syscall.SIGINT)
	<-signals
}

func must(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
