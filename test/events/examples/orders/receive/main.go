// With EXCHANGE, SERVICE and KEY set, "receive" prints the id of each event.
package main

import (
	"encoding/json"
	"fmt"
	"github.com/nats-io/nats.go"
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
	inbox, _ := stream.PullSubscribe("", service, nats.Bind("INBOX_"+service, service), nats.SkipConsumerLookup())
	for {
		messages, err := inbox.Fetch(10) // It fails if no event comes within five seconds.
		if err != nil {
			time.Sleep(100 * time.Millisecond)
		}
		for _, message := range messages {
			var event struct{ ID string }
			json.Unmarshal(message.Data, &event)
			fmt.Println(event.ID)
			message.Ack()
		}
	}
}
