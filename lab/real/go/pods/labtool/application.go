package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"strconv"
	"time"
)

const (
	requestLimit = 2 * time.Second
	interval     = 500 * time.Millisecond
)

// web keeps answering for a while after SIGTERM, until every kube-proxy has dropped its endpoint.
func web() {
	answer := func(response http.ResponseWriter, _ *http.Request) { fmt.Fprintln(response, "ok") }
	go func() { must(http.ListenAndServe(":8080", http.HandlerFunc(answer))) }()
	awaitTermination()
	time.Sleep(4 * time.Second)
}

// client asks the Service and DNS until the time UNTIL, without retries, and sends each result to REPORT_TO.
func client() {
	until, err := strconv.ParseInt(os.Getenv("UNTIL"), 10, 64)
	must(err)
	reports, err := net.Dial("udp", os.Getenv("REPORT_TO"))
	must(err)
	ask := func(target string, request func() error) {
		result := map[string]string{"target": target, "from": os.Getenv("NODE")}
		if err := request(); err != nil {
			result["error"] = err.Error()
		}
		json.NewEncoder(reports).Encode(result)
	}
	go func() {
		for ; time.Now().UnixMilli() < until; time.Sleep(interval) {
			go ask("service", askService)
			go ask("dns", askDNS)
		}
	}()
	awaitTermination()
}

func askService() error {
	browser := http.Client{Timeout: requestLimit, Transport: &http.Transport{DisableKeepAlives: true}}
	response, err := browser.Get("http://" + os.Getenv("WEB_SERVICE_HOST"))
	if err != nil {
		return err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return errors.New(response.Status)
	}
	return nil
}

func askDNS() error {
	limited, cancel := context.WithTimeout(context.Background(), requestLimit)
	defer cancel()
	// A shared resolver would join this request to one that is still waiting.
	_, err := new(net.Resolver).LookupIP(limited, "ip4", "kubernetes.default.svc.cluster.local.")
	return err
}
