import { after, before, describe, test } from 'node:test';
import { getCaseCount } from '@colonnade/test-support/generated-cases';
import { type FlowSink, startEventFlow, startFlowSink } from './event-flow.ts';

const KILLS = getCaseCount(20, 3);

describe('while records flow', () => {
  let sink: FlowSink;
  before(async () => {
    sink = await startFlowSink();
  });
  after(() => sink?.[Symbol.asyncDispose]());

  test(`kill -9 of the sink, ${KILLS} times`, async () => {
    await using flow = startEventFlow(sink, 'kill');
    for (let i = 0; i < KILLS; i += 1) {
      await flow.waitForMore(100);
      await sink.service.kill('SIGKILL');
      await sink.service.restart();
    }
    await sink.assertAllDelivered(await flow.stop());
  });

  test('nats-server is killed and restarted', async () => {
    await using flow = startEventFlow(sink, 'nats');
    for (let i = 0; i < 3; i += 1) {
      await flow.waitForMore(100);
      await sink.bus.nats.kill('SIGKILL');
      await sink.bus.nats.restart();
    }
    await flow.waitForMore(100);
    await sink.assertAllDelivered(await flow.stop());
  });
});
