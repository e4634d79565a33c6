// With EXCHANGE, SERVICE and KEY set: "orders ID…" publishes orders, and "orders" receives them.
package main

import (
	"context"
	"encoding/json"
	"fmt"
	"log"
	"os"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
)

func retry[T any](work func() (T, error)) T {
	result, err := work()
	for ; err != nil; result, err = work() {
		log.Print(err)
		time.Sleep(time.Second)
	}
	return result
}

func main() {
	ctx, service := context.Background(), os.Getenv("SERVICE")
	stream, _ := jetstream.New(retry(func() (*nats.Conn, error) {
		return nats.Connect(os.Getenv("EXCHANGE"), nats.UserInfo(service, os.Getenv("KEY")),
			nats.CustomInboxPrefix("_INBOX."+service), nats.MaxReconnects(-1), nats.IgnoreAuthErrorAbort())
	}))
	for _, id := range os.Args[1:] {
		event, _ := json.Marshal(map[string]any{"id": id, "type": "order.placed", "data": map[string]int{"total": 42}})
		retry(func() (*jetstream.PubAck, error) { return stream.Publish(ctx, "colonnade.publish.v1."+service, event) })
	}
	if len(os.Args) == 1 {
		inbox := retry(func() (jetstream.Consumer, error) { return stream.Consumer(ctx, "INBOX_"+service, service) })
		inbox.Consume(func(message jetstream.Msg) {
			var event struct{ ID string }
			json.Unmarshal(message.Data(), &event)
			fmt.Println(event.ID)
			message.Ack()
		}, jetstream.PullExpiry(5*time.Second))
		select {}
	}
}
