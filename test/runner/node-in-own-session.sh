#!/bin/sh
exec setsid "$COLONNADE_TEST_NODE" "$@"
