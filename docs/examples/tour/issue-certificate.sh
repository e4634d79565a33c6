#!/bin/sh
# Stands in for your certificate authority: writes a new tls.crt and tls.key, and prints the serial number.
set -eu
new_key() { openssl ecparam -name prime256v1 -genkey -noout -out "$1"; }

if [ ! -f ca.crt ]; then
  new_key ca.key
  printf 'basicConstraints=critical,CA:TRUE\nkeyUsage=critical,keyCertSign\n' > ca.ext
  openssl req -new -key ca.key -subj '/CN=Tour CA' -out ca.csr
  openssl x509 -req -in ca.csr -signkey ca.key -sha256 -days 365 -extfile ca.ext -out ca.crt 2> openssl.log ||
    { cat openssl.log >&2; exit 1; }
fi

new_key tls.key
printf 'subjectAltName=DNS:shop.example,DNS:billing.example\nextendedKeyUsage=serverAuth\n' > tls.ext
openssl req -new -key tls.key -subj /CN=shop.example -out tls.csr
openssl x509 -req -in tls.csr -CA ca.crt -CAkey ca.key -CAcreateserial -sha256 -days 90 -extfile tls.ext \
  -out tls.crt 2> openssl.log || { cat openssl.log >&2; exit 1; }
openssl x509 -in tls.crt -noout -serial
