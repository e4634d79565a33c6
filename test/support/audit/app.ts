import { Readable } from 'node:stream';
import type { Bus } from '@colonnade/bus';
import {
  AUDIT_STREAM,
  type AuditEvent,
  ColonnadeError,
  decodeAuditMessage,
  encodeText,
  PROBLEM_MEDIA_TYPE,
  secretField,
  secretIfMarked,
  zProblemDocument,
  zValue,
} from '@colonnade/contracts';
import { parseValue, type Value } from '@colonnade/value';
import { type FastifyInstance, type FastifyReply, fastify } from 'fastify';
import { z } from 'zod';
import type { AuditTelemetry } from '../../../packages/audit/src/event/telemetry.ts';
import {
  type AuditMode,
  type AuditPlugin,
  compilePolicy,
  createAuditor,
  createAuditPlugin,
  DEFAULT_POLICY,
  loadPolicy,
  type PolicyEvaluator,
} from '../../../packages/audit/src/index.ts';
import { type RealBus, startRealBus } from '../real-bus.ts';

export type TelemetryCall = { method: keyof AuditTelemetry; fields: object };

export function createRecordingTelemetry(): { telemetry: AuditTelemetry; calls: TelemetryCall[] } {
  const calls: TelemetryCall[] = [];
  const names = [
    'stored',
    'storedInBatch',
    'failed',
    'dropped',
    'waiting',
    'rejected',
    'policyLoaded',
    'policyRefused',
  ];
  const telemetry = Object.fromEntries(
    names.map((method) => [
      method,
      (fields: object) => void calls.push({ method: method as keyof AuditTelemetry, fields }),
    ]),
  );
  return { telemetry: telemetry as unknown as AuditTelemetry, calls };
}

/** Returns every stored record, in stream order. */
export async function readRecords(bus: RealBus): Promise<AuditEvent[]> {
  return (await readMessages(bus)).flatMap((message) => [...decodeAuditMessage(message)]);
}

export async function readMessages(bus: RealBus): Promise<Uint8Array[]> {
  const connection = await bus.connectObserver();
  const info = await connection.request(`$JS.API.STREAM.INFO.${AUDIT_STREAM}`);
  const { first_seq, last_seq } = info.json<{ state: { first_seq: number; last_seq: number } }>().state;
  const messages: Uint8Array[] = [];
  // A record that arrives before the new stream has its consumer is discarded, so the first may not be number 1.
  for (let seq = Math.max(1, first_seq); seq <= last_seq; seq += 1) {
    const reply = await connection.request(`$JS.API.STREAM.MSG.GET.${AUDIT_STREAM}`, JSON.stringify({ seq }));
    const { message } = reply.json<{ message?: { data: string } }>();
    if (message === undefined) throw new Error(`record ${seq} cannot be read: ${reply.string()}`);
    messages.push(Buffer.from(message.data, 'base64'));
  }
  await connection.close();
  return messages;
}

/** Deletes the stream, so that the server is reachable but stores nothing. */
export async function removeStream(bus: RealBus): Promise<void> {
  const connection = await bus.connectObserver();
  await connection.request(`$JS.API.STREAM.DELETE.${AUDIT_STREAM}`);
  await connection.close();
}

export async function restoreStream(bus: RealBus): Promise<void> {
  const provisioner = await bus.connectAs('provisioner');
  const size = 16 * 1024 * 1024;
  await provisioner.provisionStreams({ maxEventsBytes: size, maxAuditBytes: size, replicas: 1 });
}

export const zTestBody = z.strictObject({
  name: z.string(),
  value: secretField(zValue, secretIfMarked),
  is_secret: z.boolean().optional(),
});

export function compileTestPolicy(...rules: string[]): PolicyEvaluator {
  const text = ['apiVersion: audit.k8s.io/v1', 'kind: Policy', 'rules:', ...rules].join('\n');
  return compilePolicy(loadPolicy(text, { strict: true }).policy);
}

export type TestApp = AsyncDisposable & { url: string; calls: TelemetryCall[]; plugin: AuditPlugin };

export type TestAppOptions = {
  bus: Pick<Bus, 'publishDurable' | 'isConnected'>;
  policy?: PolicyEvaluator;
  mode?: AuditMode;
  trustProxy?: string;
  addRoutes: (app: FastifyInstance) => void;
};

/** Starts a real Fastify server with the plugin, problem-document errors and a strict JSON parser. */
export async function startApp(options: TestAppOptions): Promise<TestApp> {
  const { telemetry, calls } = createRecordingTelemetry();
  const policy = options.policy ?? compilePolicy(DEFAULT_POLICY);
  const plugin = createAuditPlugin({
    auditor: createAuditor({ bus: options.bus, service: 'pillar-api', policy, telemetry }),
    telemetry,
    mode: options.mode,
    getUser: (request) => ({ username: String(request.headers['x-user'] ?? 'alice'), groups: ['admin'] }),
    getBody: ({ body }) => (body instanceof Readable ? undefined : (body as Value | undefined)),
    getOutcome: (request) => ({ reason: request.headers['x-reason'] as string }),
    isUnrecorded: (_, reply) => reply.statusCode === 429,
    writeError: (reply, error, request) => writeProblem(reply, error, request.id),
  });
  const app = fastify({
    http: { maxHeaderSize: 32 * 1024 * 1024 },
    bodyLimit: 8_000_000,
    trustProxy: options.trustProxy ?? false,
  });
  app.removeAllContentTypeParsers();
  app.addContentTypeParser(
    'application/json',
    { parseAs: 'buffer' },
    async (_request: unknown, body: Buffer) => parseValue(body),
  );
  plugin.register(app);
  app.addHook('onRequest', async (request) => {
    const code = request.headers['x-deny'];
    if (code === 'forbidden' || code === 'rate_limited') throw new ColonnadeError(code, 'denied');
  });
  app.setErrorHandler(
    plugin.errorHandler((error: Error, request, reply) => {
      if (error.message === 'past the error handler') throw new Error('the error handler fails as well');
      const apiError = error instanceof ColonnadeError ? error : new ColonnadeError('internal', 'a fault');
      return reply.send(writeProblem(reply, apiError, request.id));
    }),
  );
  options.addRoutes(app);
  const url = await app.listen({ host: '127.0.0.1', port: 0 });
  return {
    url,
    calls,
    plugin,
    async [Symbol.asyncDispose]() {
      await app.close();
      await plugin[Symbol.asyncDispose]();
    },
  };
}

const STATUS: Readonly<Record<string, number>> = { forbidden: 403, rate_limited: 429 };

function writeProblem(reply: FastifyReply, error: ColonnadeError, instance: string): string {
  const status = STATUS[error.code] ?? 500;
  reply.code(status).header('content-type', PROBLEM_MEDIA_TYPE);
  return encodeText(zProblemDocument, {
    type: 'urn:test',
    title: error.code,
    status,
    detail: error.message,
    code: error.code,
    instance,
  });
}

export { type RealBus, startRealBus };
