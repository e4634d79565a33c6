import { writeFileSync } from 'node:fs';
import { chmod, mkdir, readFile } from 'node:fs/promises';
import path from 'node:path';
import {
  AUDIT_STREAM,
  buildServiceEvent,
  type CloudEvent,
  cloudEventType,
  decodeAuditMessage,
  type EstateEventType,
  encode,
  eventMsgId,
  eventSubject,
  serviceEventSubject,
  startCall,
  zCloudEvent,
} from '@colonnade/contracts';
import { createLogger } from '@colonnade/service-kit';
import { fromPlain } from '@colonnade/value';
import { createHookRunner, readHookRunnerConfig } from '../../../services/hook-runner/src/index.ts';
import type { HookEventName } from '../../../services/hook-runner/src/run/hook-events.ts';
import { type RealBusOptions, startRealBus } from '../real-bus.ts';
import { tempDir } from '../temp.ts';

export type PreparedRunner = Awaited<ReturnType<typeof prepareRunner>>;

/** Sets up a real bus and folders. `start` runs an in-process hook-runner on them. */
export async function prepareRunner(busOptions: RealBusOptions = {}) {
  const stack = new AsyncDisposableStack();
  const dir = stack.use(await tempDir('runner')).path;
  const bus = stack.use(await startRealBus(busOptions));
  const hooksDir = path.join(dir, 'hooks.d');
  const env: Record<string, string> = {
    PATH: process.env.PATH ?? '',
    HOOKS_DIR: hooksDir,
    HOOKS_STATE_DIR: path.join(dir, 'state'),
    HOOKS_GRACE_MS: '100',
    NATS_URL: bus.nats.url,
    NATS_NKEY_SEED: bus.getNkeySeed('hook-runner'),
    OPS_HOST: '127.0.0.1',
    OPS_PORT: '0',
  };
  const api = await bus.connectAs('pillar-api');
  const logLines: string[] = [];
  const destination = { write: (line: string) => void logLines.push(line) };
  const logger = createLogger({ service: 'hook-runner', level: 'debug', destination });
  let tick = 0;
  return {
    bus,
    api,
    dir,
    hooksDir,
    env,
    logLines,
    findLogEntries: (message: string) =>
      logLines
        .map((line) => JSON.parse(line) as Record<string, unknown>)
        .filter(({ msg }) => msg === message),
    async start(overrides: Record<string, string> = {}) {
      const mergedEnv = { ...env, ...overrides };
      return stack.use(await createHookRunner(readHookRunnerConfig(mergedEnv), { logger, env: mergedEnv }));
    },
    /** Adds a shell script for an event. The script can write to the file `$OUT`. */
    async addHook(event: HookEventName, name: string, script: string) {
      const file = path.join(hooksDir, event, name);
      await mkdir(path.dirname(file), { recursive: true });
      // Write synchronously, because a process forked while the file is open would make the hook fail with ETXTBSY.
      writeFileSync(file, `#!/bin/sh\nOUT=${dir}/out\n${script}\n`);
      await chmod(file, 0o755);
    },
    /** Returns the lines that hooks wrote to `$OUT`. */
    readOutput: async () =>
      (await readFile(path.join(dir, 'out'), 'utf8').catch(() => '')).split('\n').slice(0, -1),
    async publish(type: EstateEventType | string, subject: string, data: object): Promise<CloudEvent> {
      tick += 1;
      const event: CloudEvent = {
        specversion: '1.0',
        id: `i.${tick}.0`,
        source: 'urn:colonnade:estate',
        type: cloudEventType(type as EstateEventType),
        subject,
        time: '2026-01-31T12:00:00.000Z',
        datacontenttype: 'application/json',
        clock: String(tick),
        incarnation: 'i',
        data: fromPlain(data),
      };
      const payload = encode(zCloudEvent, event);
      const message = { subject: eventSubject(type as EstateEventType), msgId: eventMsgId(event), payload };
      const publisher = type.startsWith('key.') ? await bus.connectAs('crypto-kms') : api;
      await publisher.publishDurable(message, startCall(5000));
      return event;
    },
    /** Publishes an event the way pillar-api does for an outside service. */
    async publishServiceEvent(
      service: string,
      type: string,
      data: object,
      subject = `/orders/${tick + 1}`,
    ): Promise<CloudEvent> {
      tick += 1;
      const attributes = { id: `o-${tick}`, type, subject, time: '2026-01-31T12:00:00.000Z' };
      const event = buildServiceEvent({ service, enrolment: 'e' }, { ...attributes, data: fromPlain(data) });
      const payload = encode(zCloudEvent, event);
      const message = { subject: serviceEventSubject(service, type), msgId: eventMsgId(event), payload };
      await api.publishDurable(message, startCall(5000));
      return event;
    },
    /** Returns hook-runner's records in AUDIT, each formatted as `hook status`. */
    async readAuditRecords(): Promise<string[]> {
      const observer = await bus.connectObserver();
      const info = await observer.request(`$JS.API.STREAM.INFO.${AUDIT_STREAM}`);
      const { first_seq, last_seq } = info.json<{ state: { first_seq: number; last_seq: number } }>().state;
      const records: string[] = [];
      for (let seq = Math.max(1, first_seq); seq <= last_seq; seq += 1) {
        const reply = await observer.request(
          `$JS.API.STREAM.MSG.GET.${AUDIT_STREAM}`,
          JSON.stringify({ seq }),
        );
        const bytes = Buffer.from(reply.json<{ message: { data: string } }>().message.data, 'base64');
        for (const { objectRef, annotations } of decodeAuditMessage(bytes)) {
          records.push(
            `${objectRef?.namespace} ${objectRef?.name} ${annotations?.['colonnade/hook-status']}`,
          );
        }
      }
      await observer.close();
      return records;
    },
    [Symbol.asyncDispose]: () => stack.disposeAsync(),
  };
}
