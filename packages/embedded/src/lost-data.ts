import { connectInspector } from '@colonnade/bus';
import type { Stack } from './stack.ts';

/** Asks the services about lost or foreign data. It uses NATS, because a foreign store would reject the admin's token. */
export async function listLostDataWarnings({ nats, secrets }: Stack): Promise<string[]> {
  try {
    await using inspector = await connectInspector({
      servers: nats.url,
      nkeySeed: secrets.busNkeys.operator.seed,
      name: 'operator',
      logger: { info() {}, warn() {}, error() {} },
    });
    const faults = (await inspector.survey()).vitals.flatMap(({ installation_fault: fault }) => fault ?? []);
    return [...new Set(faults.map(({ title, detail }) => `Warning: ${title}. ${detail}`))];
  } catch {
    // A slow NATS must not stop the start, and `health` reports the same faults.
    return [];
  }
}
