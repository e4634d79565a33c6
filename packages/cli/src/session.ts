import { createTypedApiClient, type ProtectedWriteMode, type TypedApiClient } from '@colonnade/api-client';
import type { Inspector } from '@colonnade/bus';
import { readTraceFromEnv } from '@colonnade/contracts';
import type { Value, ValueObject } from '@colonnade/value';
import { readNetworkOptions } from './host/network.ts';
import { type ProfileSelection, resolveApiSettings, resolveBusSettings } from './host/profiles.ts';
import { createOutput, type Output } from './terminal/output.ts';

/** The context that every command runs in: API access, output and cancellation. */
export type Session = {
  readonly out: Output;
  /** Print the result as the API's JSON. */
  readonly json: boolean;
  /** Print tables and fields as CSV. */
  readonly csv: boolean;
  readonly signal: AbortSignal;
  readonly env: NodeJS.ProcessEnv;
  readonly selection: ProfileSelection;
  /** Whether writes are sent as proposals or as emergency changes. */
  readonly review?: ProtectedWriteMode | undefined;
  /** The IDs of the proposals that record this command's emergency writes. */
  readonly emergencies: readonly string[];
  /** Whether a person reads the result, so that a write answers with a sentence instead of the record. */
  readonly isHumanReadable: boolean;
  /** The outcomes of the writes to pillars that have not been shown yet. Only a person gets any. */
  readonly outcomes: Value[];
  /** Set once the command has read a list that the user's scoped roles may have shortened, until it says so. */
  readonly lists: { mayBeFiltered: boolean };
  /** Cleanup that runs when the command ends, even if it fails. */
  readonly finalizers: (() => Promise<void>)[];
  /** Describes this command's write, given the response. */
  readonly formatConfirmation?: ((response: ValueObject) => string) | undefined;
  /** Suggests the command to run after this one's write, given the response. */
  readonly suggestNextStep?: (response: ValueObject) => string | undefined;
  /** @throws ColonnadeError `misconfigured` without a profile */
  api(): TypedApiClient;
  /** Returns a copy of the session that uses this reason for writes, unless the user gave one. */
  withReason(reason: string): Session;
  /**
   * Connects to NATS as the `operator` user.
   * @throws ColonnadeError `misconfigured` | `bus_unavailable`
   */
  openInspector(timeoutMs?: number): Promise<Inspector>;
};

/**
 * A generous timeout. The server usually responds within 5 s, but a purge rewrites the store's file and can take much
 * longer.
 */
const TIMEOUT_MS = 120_000;

export function createSession(
  env: NodeJS.ProcessEnv,
  signal: AbortSignal,
  options: {
    json: boolean;
    csv?: boolean;
    profile: string | undefined;
    url: string | undefined;
    reason?: string | undefined;
    review?: ProtectedWriteMode | undefined;
    notSecret?: readonly string[] | undefined;
  },
  emergencies: string[] = [],
  outcomes: Value[] = [],
  lists = { mayBeFiltered: false },
  finalizers: Session['finalizers'] = [],
): Session {
  const selection = { profile: options.profile, url: options.url };
  let api: TypedApiClient | undefined;
  const out = createOutput({ csv: options.csv });
  const isHumanReadable = out.isTerminal && !options.json && !options.csv;
  return {
    out,
    isHumanReadable,
    outcomes,
    lists,
    finalizers,
    json: options.json,
    signal,
    env,
    selection,
    csv: options.csv ?? false,
    review: options.review,
    emergencies,
    api() {
      if (api !== undefined) return api;
      const { url, token, caFile, fallbackUrls } = resolveApiSettings(env, selection);
      const { reason, review, notSecret } = options;
      const onEmergency = (id: string) => emergencies.push(id);
      const onOutcome = isHumanReadable ? (outcome: Value) => outcomes.push(outcome) : undefined;
      api = createTypedApiClient(url, token, {
        ...readNetworkOptions(env, caFile),
        signal,
        timeoutMs: TIMEOUT_MS,
        fallbackUrls,
        trace: readTraceFromEnv(env),
        reason,
        review,
        notSecret,
        onEmergency,
        onOutcome,
        onFiltered() {
          lists.mayBeFiltered = true;
        },
      });
      return api;
    },
    withReason: (reason) =>
      createSession(
        env,
        signal,
        { ...options, reason: options.reason ?? reason },
        emergencies,
        outcomes,
        lists,
        finalizers,
      ),
    async openInspector(timeoutMs) {
      const { url, ...credentials } = resolveBusSettings(env, selection);
      const warn = (_fields: object, message: string) => out.note(`warning: ${message}`);
      // Import lazily, because most commands don't need a NATS client.
      const { connectInspector } = await import('@colonnade/bus');
      return await connectInspector({
        servers: url,
        ...credentials,
        name: 'colonnade',
        logger: { info: () => {}, warn, error: () => {} },
        ...(timeoutMs && { timeoutMs }),
      });
    },
  };
}
