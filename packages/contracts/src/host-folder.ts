/** The folder of a host's repair job. Only root can read its files, and its credentials can't change anything. */
export const HOST_FOLDER = '/etc/colonnade/jobs/repair';
/** A file in that folder, with the CLI's environment variables as JSON. */
export const HOST_CLI_SETTINGS_FILE = 'cli.json';
/** Where the job records its restarts. */
export const HOST_NATS_RESTARTS_FILE = '/run/colonnade-repair/nats-restarts.json';
