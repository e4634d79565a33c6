// Reads one base64 certificate from each line, and prints "ok" or the error with which Go refuses it.
package main

import (
	"bufio"
	"crypto/x509"
	"encoding/base64"
	"fmt"
	"log"
	"os"
	"slices"
)

// check also refuses a name with a value that is not a string. Go accepts one from 1.27 on, but the clusters and
// clients that get our certificates may have been built with an earlier version.
func check(der []byte) error {
	certificate, err := x509.ParseCertificate(der)
	if err != nil {
		return err
	}
	for _, name := range slices.Concat(certificate.Subject.Names, certificate.Issuer.Names) {
		if _, ok := name.Value.(string); !ok {
			return fmt.Errorf("the value of %v is not a string", name.Type)
		}
	}
	return nil
}

func main() {
	lines := bufio.NewScanner(os.Stdin)
	for lines.Scan() {
		der, err := base64.StdEncoding.DecodeString(lines.Text())
		if err != nil {
			log.Fatal(err)
		}
		if err := check(der); err != nil {
			fmt.Printf("%q\n", err)
		} else {
			fmt.Println("ok")
		}
	}
	if err := lines.Err(); err != nil {
		log.Fatal(err)
	}
}
