#!/bin/sh
# Ctrl-C does not reach another session. So a watcher ends what Node.js has left running there.
exec setsid sh -c '
( (while kill -0 $$; do sleep 1; done; kill -TERM -$$) </dev/null >/dev/null 2>&1 & )
exec "$@"' sh "$COLONNADE_TEST_NODE" "$@"
