// A host that loses power or network access does not close its connections, so only unanswered pings reveal that it is
// gone. Until then, NATS keeps routing requests to that host's services.

/**
 * A peer may stay silent for six seconds, so that a busy one is not mistaken for a lost one. Clients and routes give up
 * within eight seconds, and a server drops a client within ten.
 */
export const PING_SETTINGS = { everyMs: 2000, unanswered: 3 } as const;

/** The lines of a nats-server's configuration that make it ping its clients and routes. */
export const SERVER_PING_CONFIG = `ping_interval: "${PING_SETTINGS.everyMs / 1000}s"\nping_max: ${PING_SETTINGS.unanswered}\n`;

/**
 * The exchange pings less often, because a subscriber's handler may block its client for up to 30 seconds while it
 * processes an event.
 */
export const EXCHANGE_PING_CONFIG = 'ping_interval: "10s"\nping_max: 3\n';
