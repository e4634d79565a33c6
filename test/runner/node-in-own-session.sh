#!/bin/sh
# Ctrl-C does not reach other sessions, so a watcher kills whatever Node.js leaves running in this one.
exec setsid sh -c '
( (while kill -0 $$; do sleep 1; done; kill -TERM -$$) </dev/null >/dev/null 2>&1 & )
exec "$@"' sh "$COLONNADE_TEST_NODE" "$@"
