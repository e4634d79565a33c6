#!/bin/sh
# Encrypts the root key on standard input for this host's TPM. Needs root, and systemd 250 or later.
#   sh tpm.sh FILE
# systemd decrypts FILE at each start of crypto-kms: see tpm.conf. Do not rename it, because its name is encrypted with it.
set -eu
[ $# -eq 1 ] || { echo 'usage: sh tpm.sh FILE' >&2; exit 2; }
file=$1
name=$(basename "$file")
umask 077
mkdir -p "$(dirname "$file")"
trap 'rm -f "$file.new"' EXIT
# The default, --with-key=auto, would silently do without a TPM. PCR 7 is the state of Secure Boot.
systemd-creds encrypt --with-key=host+tpm2 --tpm2-pcrs=7 --name="$name" - "$file.new"
# A file that works is replaced only by one that works.
systemd-creds decrypt --name="$name" "$file.new" - >/dev/null
sync "$file.new"
mv "$file.new" "$file"
