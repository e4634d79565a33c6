import { LIMITS, SERVICE_EVENTS_STREAM } from '@colonnade/contracts';
import type { Msg, NatsConnection, Subscription } from '@nats-io/transport-node';
import { CONNECTIONS_SUBJECT, getServiceSubjects, LOGIN_SUBJECT, OUTSIDE_ACCOUNT } from './config.ts';
import { createJwtIssuer } from './keys.ts';

/** One host of an outside service. */
export type ExchangeClientIdentity = { service: string; enrolment: string };

/** An event sent by a client. Answer it with either `accept` or `refuse`. */
export type IncomingPublication = {
  from: ExchangeClientIdentity;
  /** Keyed by lowercase header name. */
  headers: Record<string, string>;
  payload: Uint8Array;
  /** The message has no reply subject, so its sender gets no answer. */
  isPlain: boolean;
  accept(stored: { seq: number; duplicate: boolean; warnings?: string[] }): void;
  /** @param status an HTTP status code */
  refuse(status: number, reason: string): void;
};

/** Identifies a client by user name and password, or returns undefined to reject the login. Must not throw. */
export type AuthenticateClient = (
  user: string,
  password: string,
  address: string,
) => Promise<ExchangeClientIdentity | undefined>;

type LoginRequest = {
  user_nkey: string;
  server_id: { id: string };
  client_info: { host: string };
  connect_opts: { user?: string; pass?: string };
};
type ConnectionsReply = {
  server: { id: string };
  data?: { connections?: { cid: number; authorized_user?: string }[] };
};

const QUEUE = 'pillar-api';
/** A client must present its key again after this long, because a platform token may have expired. */
const LOGIN_LIFETIME_S = 3600;
const SUBSCRIPTIONS_PER_CLIENT = 64;

/** Answers the server's auth callout for each login. */
export function serveLogins(
  auth: NatsConnection,
  key: string,
  authenticate: AuthenticateClient,
): Subscription {
  const { signJwt } = createJwtIssuer(key);
  const handleLogin = async (message: Msg) => {
    const claims = Buffer.from(message.string().split('.')[1] ?? '', 'base64url').toString();
    const {
      user_nkey: sub,
      server_id: server,
      client_info: clientInfo,
      connect_opts: credentials,
    } = JSON.parse(claims).nats as LoginRequest;
    const client = await authenticate(credentials.user ?? '', credentials.pass ?? '', clientInfo.host);
    const verdict =
      client === undefined
        ? { error: 'the key is refused' }
        : { jwt: signJwt({ sub, ...buildClaims(client) }) };
    if (auth.isClosed()) return;
    message.respond(
      signJwt({ sub, aud: server.id, nats: { type: 'authorization_response', version: 2, ...verdict } }),
    );
  };
  return auth.subscribe(LOGIN_SUBJECT, {
    queue: QUEUE,
    callback: (error, message) => void (error ?? handleLogin(message)),
  });
}

function buildClaims({ service, enrolment }: ExchangeClientIdentity) {
  return {
    aud: OUTSIDE_ACCOUNT,
    name: `${service}/${enrolment}`,
    exp: Math.floor(Date.now() / 1000) + LOGIN_LIFETIME_S,
    nats: {
      type: 'user',
      version: 2,
      subs: SUBSCRIPTIONS_PER_CLIENT,
      data: -1,
      payload: LIMITS.httpBodyBytes,
      pub: { allow: Object.values(getServiceSubjects(service)) },
      sub: { allow: [`_INBOX.${service}.>`] },
    },
  };
}

function parseClientName(name: string): ExchangeClientIdentity {
  const [service = '', enrolment = ''] = name.split('/');
  return { service, enrolment };
}

/**
 * Passes each published event to `onPublication`. Replies use JetStream's format, so any client library's `publish` understands
 * them.
 */
export function servePublications(
  connection: NatsConnection,
  onPublication: (publication: IncomingPublication) => void,
): Subscription {
  const createResponder = (reply: string | undefined) => (body: object) => {
    if (reply && !connection.isClosed()) connection.publish(reply, JSON.stringify(body));
  };
  return connection.subscribe(getServiceSubjects('*').publish, {
    queue: QUEUE,
    callback(error, message) {
      const from = error === null ? findSender(message) : undefined;
      if (from === undefined) return;
      const respond = createResponder(message.reply);
      onPublication({
        from,
        headers: Object.fromEntries(
          Array.from(message.headers ?? [], ([name, values]) => [name.toLowerCase(), values.at(-1) ?? '']),
        ),
        // Copy the bytes, or a small event that waits would keep a whole network buffer in memory.
        payload: new Uint8Array(message.data),
        isPlain: !message.reply,
        accept: (stored) => respond({ stream: SERVICE_EVENTS_STREAM, ...stored }),
        refuse: (code, description) => respond({ error: { code, err_code: code, description } }),
      });
    },
  });
}

/**
 * Reads the sender from a header that the server sets. The subject alone proves nothing, because a client can direct
 * replies to it.
 */
function findSender({ headers, subject }: Msg): ExchangeClientIdentity | undefined {
  try {
    const { acc, user } = JSON.parse(headers?.last('Nats-Request-Info') ?? '');
    const sender = parseClientName(user);
    return acc === OUTSIDE_ACCOUNT && subject === getServiceSubjects(sender.service).publish
      ? sender
      : undefined;
  } catch {
    return undefined;
  }
}

/**
 * Disconnects revoked clients from every server of the exchange.
 * @throws the NATS client's error
 */
export async function disconnectRevokedClients(
  system: NatsConnection,
  isRevoked: (client: ExchangeClientIdentity) => Promise<boolean>,
): Promise<void> {
  const request = JSON.stringify({ auth: true, limit: 65_536 });
  for await (const reply of await system.requestMany(CONNECTIONS_SUBJECT, request, {
    strategy: 'stall',
    maxWait: 2000,
    stall: 200,
  })) {
    const { server, data } = reply.json<ConnectionsReply>();
    for (const [name, connections] of Map.groupBy(
      data?.connections ?? [],
      (connection) => connection.authorized_user ?? '',
    )) {
      if (!name.includes('/') || !(await isRevoked(parseClientName(name)))) continue;
      for (const { cid } of connections) await kickConnection(system, server.id, cid);
    }
  }
}

/**
 * Asks a server to close one connection.
 * @returns false if the server has no such connection
 * @throws the NATS client's error
 */
export async function kickConnection(system: NatsConnection, server: string, cid: number): Promise<boolean> {
  const reply = await system.request(`$SYS.REQ.SERVER.${server}.KICK`, JSON.stringify({ cid }));
  return reply.json<{ error?: unknown }>().error === undefined;
}
