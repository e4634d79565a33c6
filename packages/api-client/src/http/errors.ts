/** A request got no response. */
export class HttpFailure extends Error {
  /** Such as ECONNREFUSED, SELF_SIGNED_CERT_IN_CHAIN or TimeoutError. */
  readonly code: string | undefined;
  /** Whether it is certain that no server received any of the request. */
  isUnsent: boolean;
  /** What the proxy did, if it refused the request or is down. */
  readonly proxyFailure: string | undefined;

  /** @param unsent is given if the connection was never established */
  constructor(cause: unknown, unsent?: { proxy: URL | undefined }) {
    super(cause instanceof Error && cause.message !== '' ? cause.message : String(cause), { cause });
    this.code = findErrorCode(cause);
    this.isUnsent = unsent !== undefined;
    this.proxyFailure = unsent?.proxy && describeProxyFailure(unsent.proxy, cause);
  }
}

/** A response's body ended early, or stalled. */
export class CutOffResponse extends Error {
  readonly code: string | undefined;

  constructor(cause: unknown) {
    super('the response was cut off', { cause });
    this.code = findErrorCode(cause);
  }
}

function findErrorCode(error: unknown): string | undefined {
  if (error instanceof DOMException) return error.name;
  const { code } = (error ?? {}) as { code?: unknown };
  return typeof code === 'string' ? code : undefined;
}

function describeProxyFailure(proxy: URL, error: unknown): string | undefined {
  // A host with several addresses fails with one error for each.
  const first: unknown = error instanceof AggregateError ? error.errors[0] : error;
  const { code, statusCode, syscall } = (first ?? {}) as Record<string, unknown>;
  if (statusCode !== undefined) return `the proxy answers ${statusCode}`;
  if (code === 'ERR_PROXY_TUNNEL') return `no tunnel through the proxy at ${proxy.host}`;
  const isDown = syscall === 'connect' || syscall === 'getaddrinfo';
  return isDown ? `${code} from the proxy at ${proxy.host}` : undefined;
}
