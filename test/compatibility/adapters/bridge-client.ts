import * as current from '../../../packages/embedded/src/bridge-client.ts';

type ReleasedOptions = current.BridgeClientOptions & {
  through?: current.BridgeClientOptions['sentinelOptions'];
};

export function connectBridge({ through, ...options }: ReleasedOptions) {
  const client = current.connectBridge({ ...options, sentinelOptions: through ?? {} });
  return { ...client, ask: client.requestPillar };
}
