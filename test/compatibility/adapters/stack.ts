import * as current from '../../../packages/embedded/src/stack.ts';

export async function startStack(options: current.StackOptions): Promise<current.Stack> {
  const stack = await current.startStack(options);
  const { nats, redis, exchange, kms, sink, hooks, api, rotator, mergers } = stack;
  for (const server of [nats, redis, exchange, kms, sink, hooks, api, rotator, ...mergers]) {
    if (server) Object.assign(server, { endedByItself: () => server.waitForUnexpectedExit() });
  }
  return stack;
}
