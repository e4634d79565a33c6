// Publishes one event in each mode with the official SDK, to EVENTS_URL with TOKEN.
package main

import (
	"context"
	"log"
	"net/http"
	"os"

	"github.com/cloudevents/sdk-go/v2/binding"
	"github.com/cloudevents/sdk-go/v2/event"
	cehttp "github.com/cloudevents/sdk-go/v2/protocol/http"
)

func order(id string) event.Event {
	one := event.New()
	one.SetID(id)
	one.SetSource("/eu")
	one.SetType("order.placed")
	one.SetExtension("region", "west")
	one.SetData(event.ApplicationJSON, map[string]int{"total": 42})
	return one
}

func send(request *http.Request, err error) {
	if err != nil {
		log.Fatal(err)
	}
	request.Header.Set("Authorization", "Bearer "+os.Getenv("TOKEN"))
	if answer, err := http.DefaultClient.Do(request); err != nil || answer.StatusCode != 201 {
		log.Fatal(answer, err)
	}
}

func main() {
	ctx, url := context.Background(), os.Getenv("EVENTS_URL")
	send(cehttp.NewHTTPRequestFromEvent(binding.WithForceBinary(ctx), url, order("go-binary")))
	send(cehttp.NewHTTPRequestFromEvent(binding.WithForceStructured(ctx), url, order("go-structured")))
	send(cehttp.NewHTTPRequestFromEvents(ctx, url, []event.Event{order("go-batched")}))
}
