// Calls GET /identity through x/oauth2's client-credentials flow, and prints what each call shows.
package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log"
	"os"
	"time"

	"golang.org/x/oauth2"
	"golang.org/x/oauth2/clientcredentials"
)

func main() {
	ctx := context.Background()
	for _, style := range []oauth2.AuthStyle{oauth2.AuthStyleInHeader, oauth2.AuthStyleInParams} {
		config := clientcredentials.Config{
			ClientID: os.Getenv("SERVICE"), ClientSecret: os.Getenv("KEY"), TokenURL: os.Getenv("TOKEN_URL"), AuthStyle: style,
		}
		// With a margin as long as a token's life, the client finds each token expired at once.
		client := oauth2.NewClient(ctx, oauth2.ReuseTokenSourceWithExpiry(nil, config.TokenSource(ctx), 15*time.Minute))
		for range 2 {
			response, err := client.Get(os.Getenv("COLONNADE_URL") + "/identity")
			if err != nil {
				log.Fatal(err)
			}
			io.Copy(os.Stdout, response.Body)
			fmt.Println()
		}
		config.ClientSecret += "0"
		_, err := config.Token(ctx)
		refusal, ok := errors.AsType[*oauth2.RetrieveError](err)
		if !ok {
			log.Fatal("a wrong key was not refused: ", err)
		}
		fmt.Printf("{\"error\": %q}\n", refusal.ErrorCode)
	}
}
