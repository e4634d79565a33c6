// With EXCHANGE, SERVICE and KEY set, "publish ID…" publishes orders.
package main

import (
	"encoding/json"
	"github.com/nats-io/nats.go"
	"log"
	"os"
	"time"
)

func main() {
	service := os.Getenv("SERVICE")
	connection, err := nats.Connect(os.Getenv("EXCHANGE"), nats.UserInfo(service, os.Getenv("KEY")),
		nats.CustomInboxPrefix("_INBOX."+service), nats.RetryOnFailedConnect(true), nats.MaxReconnects(-1), nats.IgnoreAuthErrorAbort())
	if err != nil {
		panic(err)
	}
	stream, _ := connection.JetStream()
	for ids := os.Args[1:]; len(ids) > 0; {
		event, _ := json.Marshal(map[string]any{"id": ids[0], "type": "order.placed", "data": map[string]int{"total": 42}})
		if _, err := stream.Publish("colonnade.publish.v1."+service, event); err != nil {
			log.Print(err)
			time.Sleep(time.Second)
			continue
		}
		ids = ids[1:]
	}
}
