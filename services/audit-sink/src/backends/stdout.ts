import { applyLevelFilter, type EventLevelFilter, parseAuditMessage } from '@colonnade/audit-log';
import { type Bus, type Delivery, DONE_VERDICT } from '@colonnade/bus';
import { auditFileConsumer } from '@colonnade/contracts';
import { createDeadLetterPublisher } from '../dead-letters.ts';
import { formatLogLine, type LogFormat } from '../file/line-format.ts';
import type { Telemetry } from '../telemetry.ts';
import type { SinkBackend } from './backend.ts';

const NAME = 'file';
const LINE_END = Buffer.from('\n');

/**
 * Writes lines to standard output, like Kubernetes' `--audit-log-path=-`. Output can't be read back, so a record
 * appears twice if the process is killed between writing and acknowledging it.
 */
export function createStdoutBackend(
  options: { format: LogFormat; filter?: EventLevelFilter | undefined },
  deps: { bus: Bus; telemetry: Telemetry; write?: (bytes: Uint8Array) => Promise<void> },
): SinkBackend & { reopen(): Promise<void> } {
  const { bus, telemetry, write = writeStdout } = deps;
  const publishDeadLetter = createDeadLetterPublisher(bus, NAME, telemetry);
  let stream = '';
  return {
    name: NAME,
    consumer: auditFileConsumer,
    getPullOptions: () => ({ maxMessages: 1024, maxBytes: 8 * 1024 * 1024, waitMs: 2000, fillMs: 0 }),
    async run() {
      stream = (await bus.readConsumerState(auditFileConsumer)).stream.created;
    },
    async process(batch: readonly Delivery[]) {
      const lines: Uint8Array[] = [];
      for (const delivery of batch) {
        for (const [index, parsed] of parseAuditMessage(delivery.payload).entries()) {
          if (!parsed.ok) {
            const { reason, detail, bytes } = parsed;
            await publishDeadLetter({ ...delivery, payload: bytes }, { reason, detail, stream, index });
            continue;
          }
          const filtered = applyLevelFilter(parsed, options.filter);
          if (filtered === undefined) telemetry.countEvents(NAME, 'filtered', 1);
          else
            lines.push(
              formatLogLine(options.format, filtered.bytes, filtered.text, filtered.event),
              LINE_END,
            );
        }
      }
      await write(Buffer.concat(lines));
      telemetry.countEvents(NAME, 'taken', lines.length / 2);
      return batch.map(() => DONE_VERDICT);
    },
    async shutdown() {},
    check() {},
    async reopen() {},
  };
}

function writeStdout(bytes: Uint8Array): Promise<void> {
  return new Promise((resolve, reject) =>
    process.stdout.write(bytes, (error) => (error ? reject(error) : resolve())),
  );
}
