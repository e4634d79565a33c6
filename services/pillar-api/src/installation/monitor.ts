import {
  type CallContext,
  ColonnadeError,
  type InstallationFault,
  kmsDescribeInstallation,
} from '@colonnade/contracts';
import { coalesceCalls } from '@colonnade/service-kit/scheduling';
import { toRefusal } from './compare.ts';
import { type InstallationDeps, type InstallationState, reconcileMarks } from './reconcile.ts';
import { readOrCreateMark, type StoreMark, swapMark } from './store-mark.ts';

export type InstallationMonitor = ReturnType<typeof createInstallationMonitor>;

/** Keeps track of whether the store, the keyring and the streams belong together. A part that is down is no fault. */
export function createInstallationMonitor(deps: Omit<InstallationDeps, 'describeKeyring'>) {
  const { store, bus, logger } = deps;
  const describeKeyring = (request: { refresh?: boolean }, call: CallContext) =>
    bus.request(kmsDescribeInstallation, request, call);
  const state: InstallationState = {};
  let checkedConnection = bus.getConnectionId();
  let running: Promise<void> = Promise.resolve();
  let queued: Promise<void> | undefined;
  let needsRefresh = false;

  async function runCheck(): Promise<void> {
    const before = state.fault;
    const refresh = needsRefresh;
    queued = undefined;
    needsRefresh = false;
    if (!bus.isConnected()) return;
    await reconcileMarks({ ...deps, describeKeyring }, state, refresh).catch((err: unknown) => {
      // Outages have health checks of their own.
      logger[err instanceof ColonnadeError ? 'debug' : 'error']({ err }, 'the installation was not checked');
    });
    const { fault } = state;
    if (fault?.detail === before?.detail) return;
    if (fault === undefined) logger.info({}, 'the store, the keyring and the streams belong together again');
    else logger.error({ place: fault.place }, `${fault.title}. ${fault.detail}`);
  }

  /** Resolves after a check that began after this call. Never rejects. */
  function check({ refresh = false } = {}): Promise<void> {
    needsRefresh ||= refresh;
    queued ??= running.then(runCheck);
    running = queued;
    return queued;
  }

  const checkNewConnection = coalesceCalls(async () => {
    const connection = bus.getConnectionId();
    const streams = await bus.readInstallationMark().catch(() => state.streams);
    if (streams?.installation !== state.streams?.installation) await check();
    checkedConnection = connection;
  });

  /** @throws ColonnadeError `conflict` if the store is lost or foreign */
  async function requireWritableStore(): Promise<void> {
    // Another process may have just imported into the store.
    if (state.fault?.place === 'store') await check();
    if (state.fault?.place === 'store') throw toRefusal('conflict', state.fault);
  }

  return {
    check,
    requireWritableStore,
    describeKeyring,
    getFault: () => state.fault,
    getStoreMark: () => state.store,
    requireStoreMark(): StoreMark {
      if (state.store !== undefined) return state.store;
      throw new ColonnadeError('unavailable', 'the store has no ID yet, because it could not be written');
    },
    /** Returns the fault that keeps this store away from the streams. NATS may come back with other data. */
    async findStreamsFault(): Promise<InstallationFault | undefined> {
      if (bus.isConnected() && bus.getConnectionId() !== checkedConnection) await checkNewConnection();
      return state.fault?.place === 'keyring' ? undefined : state.fault;
    },
    /** The import of a whole export may write to a new store, which then becomes this installation's. */
    watchImport(requestCall: CallContext) {
      const call = { ...requestCall };
      return {
        call,
        onWholeExport(): void {
          if (state.store?.wasEmpty && state.store.installation === undefined) call.expectedKeyring = '';
        },
        async beforeWrite(): Promise<void> {
          if (call.expectedKeyring === undefined) await requireWritableStore();
        },
        async onImported(): Promise<void> {
          if (call.expectedKeyring === undefined) return;
          const mark = await readOrCreateMark(store);
          await swapMark(store, mark, { ...mark, isImported: true });
          await check();
        },
      };
    },
  };
}
