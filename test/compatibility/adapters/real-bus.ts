import type { Bus } from '@colonnade/bus';
import type { BusUser } from '@colonnade/contracts';
import * as current from '@colonnade/test-support/real-bus';

export { disableRedelivery as neverRedeliver, headers } from '@colonnade/test-support/real-bus';

export async function startRealBus(options?: current.RealBusOptions) {
  const bus = await current.startRealBus(options);
  return {
    ...bus,
    cluster: bus.cluster && { ...bus.cluster, named: bus.cluster.getServer },
    as: async (user: BusUser) => addReleasedMethods(await bus.connectAs(user)),
    raw: bus.connectRaw,
    witness: bus.connectObserver,
    nkeySeedOf: bus.getNkeySeed,
  };
}

function addReleasedMethods(bus: Bus) {
  return {
    ...bus,
    appendTogether: bus.appendEntries,
    consumerState: bus.readConsumerState,
    publishTogether: bus.publishBatch,
    readStreamEnds: bus.readStreamBounds,
  };
}
